// The binary format of claims to a node ID, and of their rejections.

import {
  FieldReader,
  FieldWriter,
  flag,
  integer,
  MalformedRecord,
  struct,
  text,
  uuid,
} from '@tidemark/codec';
import type { Offset } from '@tidemark/core';
import { endpointCodec } from '@tidemark/raft';
import type { ClaimRejection, NodeClaim } from './claim-rules.ts';
import { peerChannels } from './peer-router.ts';

/**
 * A claim to a node ID, or its rejection. A rejection echoes the directory ID of the claim, so that another
 * process that has the claimant's address by now ignores it.
 */
export type ClaimMessage =
  | (NodeClaim & { readonly type: 'claim' })
  | (ClaimRejection & { readonly directoryId: string });

const TYPES = ['claim', 'replaced', 'duplicate'] as const;
const host = { directoryId: uuid<string>(), endpoint: endpointCodec };
const rejectionCodec = struct<Pick<NodeClaim, keyof typeof host>>(host);
const claimCodec = struct<NodeClaim>({
  ...host,
  appliedOffset: integer<Offset>(Number.MAX_SAFE_INTEGER),
  isVoter: flag,
  isBroker: flag,
});

/**
 * Encodes a claim or rejection. The result already starts with the channel byte, so it can be passed directly
 * to the network.
 */
export function encodeClaimMessage(clusterId: string, message: ClaimMessage): Uint8Array {
  const writer = new FieldWriter();
  writer.byte(peerChannels.nodeClaims);
  writer.unsigned(TYPES.indexOf(message.type));
  text.write(writer, clusterId);
  if (message.type === 'claim') claimCodec.write(writer, message);
  else rejectionCodec.write(writer, message);
  return writer.finish();
}

/** Returns undefined for a message that is malformed, of an unknown type or from another cluster. */
export function decodeClaimMessage(clusterId: string, payload: Uint8Array): ClaimMessage | undefined {
  const reader = new FieldReader(payload);
  try {
    const type = TYPES[reader.unsigned()];
    if (type === undefined || text.read(reader) !== clusterId) return undefined;
    return type === 'claim' ? { type, ...claimCodec.read(reader) } : { type, ...rejectionCodec.read(reader) };
  } catch (error) {
    if (error instanceof MalformedRecord) return undefined;
    throw error;
  }
}
