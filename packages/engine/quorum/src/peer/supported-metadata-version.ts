// The request with which a node finds the highest `metadata.version` that another node supports.

import { FieldReader, FieldWriter, integer, MalformedRecord } from '@tidemark/codec';
import type { NodeId } from '@tidemark/core';
import { requestKinds } from './leader-requests.ts';
import type { PeerRequests } from './peer-requests.ts';

const levelCodec = integer<number>(2 ** 15 - 1);

/** Reports this node's highest level to other nodes. Call once. */
export function serveSupportedMetadataVersion(
  requests: Pick<PeerRequests, 'serve'>,
  highestLevel: number,
): void {
  requests.serve(requestKinds.supportedLevel, () => {
    const writer = new FieldWriter();
    levelCodec.write(writer, highestLevel);
    return Promise.resolve(writer.finish());
  });
}

/**
 * Asks a node for the highest `metadata.version` that it supports. Returns undefined if there is no valid
 * response.
 */
export async function fetchSupportedMetadataVersion(
  peerRequests: Pick<PeerRequests, 'call'>,
  nodeId: NodeId,
  timeoutMs: number,
): Promise<number | undefined> {
  const response = await peerRequests.call(nodeId, requestKinds.supportedLevel, new Uint8Array(0), timeoutMs);
  if (!response.ok) return undefined;
  try {
    return levelCodec.read(new FieldReader(response.body));
  } catch (error) {
    if (error instanceof MalformedRecord) return undefined;
    throw error;
  }
}
