// The request with which a node finds the highest `metadata.version` that another node supports.

import { FieldReader, FieldWriter, integer, MalformedRecord } from '@tidemark/codec';
import { METADATA_VERSION_LEVEL, type NodeId } from '@tidemark/core';
import type { ReplicaKey } from '@tidemark/raft';
import { requestKinds } from './leader-requests.ts';
import type { PeerRequests } from './peer-requests.ts';

const levelCodec = integer<number>(2 ** 15 - 1);

/** Reports this node's highest level to other nodes. Call once. */
export function serveSupportedMetadataVersion(requests: Pick<PeerRequests, 'serve'>): void {
  requests.serve(requestKinds.supportedLevel, () => {
    const writer = new FieldWriter();
    levelCodec.write(writer, METADATA_VERSION_LEVEL);
    return Promise.resolve(writer.finish());
  });
}

export async function fetchSupportedMetadataVersion(
  { self, peerRequests }: { readonly self: ReplicaKey; readonly peerRequests: Pick<PeerRequests, 'call'> },
  nodeId: NodeId,
  timeoutMs: number,
): Promise<number | undefined> {
  if (nodeId === self.nodeId) return METADATA_VERSION_LEVEL;
  const response = await peerRequests.call(nodeId, requestKinds.supportedLevel, new Uint8Array(0), timeoutMs);
  // Versions that support only level 1 do not know the request.
  if (!response.ok) return response.error === 'UNSUPPORTED_VERSION' ? 1 : undefined;
  try {
    return levelCodec.read(new FieldReader(response.body));
  } catch (error) {
    if (error instanceof MalformedRecord) return undefined;
    throw error;
  }
}
