// Requests between brokers. Pending requests to a broker fail as soon as the metadata shows that it is fenced
// or has a cut link, so that callers retry with the new leaders instead of waiting for their timeouts.

import { hasCutLink, type MetadataImage } from '@tidemark/controller';
import { failure, type NodeId } from '@tidemark/core';
import type { PeerRequests } from './peer-requests.ts';
import type { Reachability } from './reachability.ts';

interface ImageSource {
  readonly image: MetadataImage;
  onImage(listener: (image: MetadataImage, previous: MetadataImage) => void): unknown;
}

export function brokerRequests(
  requests: PeerRequests,
  self: NodeId,
  metadata: ImageSource,
  reachability: Pick<Reachability, 'isLinkCut'>,
): Pick<PeerRequests, 'call' | 'serve'> {
  metadata.onImage((image, previous) => {
    if (image.parts.brokers === previous.parts.brokers) return;
    for (const { id, fenced } of previous.brokers()) {
      const isNewlyCut = hasCutLink(image, id) && !hasCutLink(previous, id);
      if (fenced || (image.broker(id)?.fenced === false && !isNewlyCut)) continue;
      const node = id as number as NodeId;
      if (node === self) requests.rejectAbandoned(image.offset);
      else requests.abandonCalls(node);
    }
  });
  return {
    serve: (kind, handler) => requests.serve(kind, handler),
    call: (to, kind, body, timeoutMs) => {
      if (reachability.isLinkCut(to))
        return Promise.resolve(failure('NETWORK_EXCEPTION', `The link to broker ${to} is cut.`));
      const { image } = metadata;
      return requests.call(to, kind, body, timeoutMs, image.broker(to)?.fenced === false ? image.offset : -1);
    },
  };
}
