// Requests between brokers. Pending requests to a broker fail as soon as the metadata shows it as fenced, so
// that callers retry with the new leaders instead of waiting for a dead host.

import type { MetadataImage } from '@tidemark/controller';
import type { NodeId } from '@tidemark/core';
import type { PeerRequests } from './peer-requests.ts';

interface ImageSource {
  readonly image: MetadataImage;
  onImage(listener: (image: MetadataImage, previous: MetadataImage) => void): unknown;
}

export function brokerRequests(
  requests: PeerRequests,
  self: NodeId,
  metadata: ImageSource,
): Pick<PeerRequests, 'call' | 'serve'> {
  metadata.onImage((image, previous) => {
    if (image.parts.brokers === previous.parts.brokers) return;
    for (const { id, fenced } of previous.brokers()) {
      if (fenced || image.broker(id)?.fenced === false) continue;
      const node = id as number as NodeId;
      if (node === self) requests.selfFenced(image.offset);
      else requests.peerFenced(node);
    }
  });
  return {
    serve: (kind, handler) => requests.serve(kind, handler),
    call: (to, kind, body, timeoutMs) => {
      const { image } = metadata;
      return requests.call(to, kind, body, timeoutMs, image.broker(to)?.fenced === false ? image.offset : -1);
    },
  };
}
