// The binary format of a voter set, used in `voters` entries, in messages and in the stored state.

import {
  FieldReader,
  FieldWriter,
  integer,
  listOf,
  MalformedRecord,
  struct,
  text,
  uuid,
  type FieldCodec,
} from '@tidemark/codec';
import { failure, MAX_INT32, type Failure, type NodeId, type PeerEndpoint } from '@tidemark/core';
import {
  isSameEndpoint,
  isSameReplica,
  MAX_FORMER_ENDPOINTS,
  MAX_VOTERS,
  type ReplicaKey,
  type Voter,
  type VoterSet,
} from './replica.ts';

const VOTERS_VERSION = 1;

export const nodeIdCodec = integer<NodeId>(MAX_INT32);
export const replicaCodec: FieldCodec<ReplicaKey> = struct<ReplicaKey>({
  nodeId: nodeIdCodec,
  directoryId: uuid<string>(),
});
export const endpointCodec: FieldCodec<PeerEndpoint> = struct<PeerEndpoint>({
  host: text,
  port: integer(65_535),
});

const listCodec = listOf(
  struct<Omit<Voter, 'formerEndpoints'>>({
    nodeId: nodeIdCodec,
    directoryId: uuid<string>(),
    endpoint: endpointCodec,
  }),
);

/**
 * Encodes a voter set as a flat list. Each voter appears once for each of its former addresses, and then once
 * with its current address.
 */
export const votersCodec: FieldCodec<VoterSet> = {
  write: (writer, voters) =>
    listCodec.write(
      writer,
      voters.flatMap(({ formerEndpoints = [], ...voter }) => [
        ...formerEndpoints.map((endpoint) => ({ ...voter, endpoint })),
        voter,
      ]),
    ),
  read: (reader) => {
    const voters: Voter[] = [];
    for (const entry of listCodec.read(reader)) {
      const earlier = isSameReplica(voters.at(-1), entry) ? voters.pop() : undefined;
      voters.push(earlier === undefined ? entry : movedVoter(earlier, entry.endpoint));
    }
    if (voters.length > MAX_VOTERS) throw new MalformedRecord(`has ${voters.length} voters`);
    for (let at = 1; at < voters.length; at++) {
      if (voters[at]!.nodeId <= voters[at - 1]!.nodeId) throw new MalformedRecord('has voters out of order');
    }
    return voters;
  },
};

function movedVoter(voter: Voter, endpoint: PeerEndpoint): Voter {
  const formerEndpoints = [...(voter.formerEndpoints ?? []), voter.endpoint];
  if (isSameEndpoint(voter.endpoint, endpoint)) throw new MalformedRecord('has a voter twice');
  if (formerEndpoints.length > MAX_FORMER_ENDPOINTS) throw new MalformedRecord('has too many addresses');
  return { ...voter, endpoint, formerEndpoints };
}

export function encodeVoters(voters: VoterSet): Uint8Array {
  const writer = new FieldWriter();
  writer.unsigned(VOTERS_VERSION);
  votersCodec.write(writer, voters);
  return writer.finish();
}

/**
 * Decodes a voter set. The result keeps no reference to `bytes`. Fails with CORRUPT_MESSAGE or
 * UNSUPPORTED_VERSION.
 */
export function decodeVoters(bytes: Uint8Array): { readonly ok: true; readonly voters: VoterSet } | Failure {
  const reader = new FieldReader(bytes);
  try {
    const version = reader.unsigned();
    if (version !== VOTERS_VERSION) {
      return failure(
        'UNSUPPORTED_VERSION',
        `A set of voters has version ${version}. This node supports version ${VOTERS_VERSION}.`,
      );
    }
    const voters = votersCodec.read(reader);
    if (reader.left > 0) throw new MalformedRecord(`has ${reader.left} unexpected bytes at its end`);
    return { ok: true, voters };
  } catch (error) {
    if (error instanceof MalformedRecord)
      return failure('CORRUPT_MESSAGE', `A set of voters ${error.message}.`);
    throw error;
  }
}
