// Leaders commit their uploads and deletions here. The controller fences the earlier leaders of this cluster.
// It cannot fence a copy of the cluster, so leaders also mark their commits in the bucket. Both commands can
// be repeated.

import { listOf, optional, struct, text, type CodecValue } from '@tidemark/codec';
import { failure, isFailure, type Failure, type LeaderEpoch } from '@tidemark/core';
import { int32, int64, partitionId, plainResultCodec } from '../field-codecs.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import {
  EMPTY_REMOTE_LOG,
  remoteLogKey,
  remoteLogStateCodec,
  retiredPrefixTable,
  type RemoteLogState,
} from '../tiering/remote-tables.ts';
import { commandResult, defineCommand } from './command.ts';

const change = struct({
  ...partitionId,
  leaderEpoch: int32<LeaderEpoch>(),
  /** The topic's prefix in the object store, as the leader knows it. */
  prefix: text,
  /** The new state of the remote log. Its version must be one above the current version. */
  next: optional(remoteLogStateCodec),
  /** The new start of the remote log. Records below this offset are deleted. */
  startOffset: int64<number>(),
});
export type RemoteLogChange = CodecValue<typeof change>;

/**
 * Errors of a change: FENCED_LEADER_EPOCH, and INVALID_UPDATE_VERSION if it is based on an outdated state.
 */
export const alterRemoteLogs = defineCommand({
  type: 'alterRemoteLogs',
  code: 80,
  fields: { changes: listOf(change) },
  response: { results: listOf(plainResultCodec) },
  handle: ({ changes }, { image }) => {
    const records = new Map<string, Extract<MetadataRecord, { type: 'remoteLog' }>>();
    const results = changes.map((each) => {
      const { topicId, partition } = each;
      const key = remoteLogKey(topicId, partition);
      const before = records.get(key)?.state ?? image.remoteLog(topicId, partition) ?? EMPTY_REMOTE_LOG;
      const state = checkProposer(image, each) ?? changed(before, each);
      if (isFailure(state)) return state;
      if (state !== before) records.set(key, { type: 'remoteLog', topicId, partition, state });
      return { ok: true } as const;
    });
    return commandResult({ results }, [...records.values()]);
  },
});

function checkProposer(
  image: MetadataImage,
  { topicId, partition, leaderEpoch, prefix }: RemoteLogChange,
): Failure | undefined {
  const current = image.topicById(topicId)?.partitions[partition];
  if (current?.leaderEpoch !== leaderEpoch) return failure('FENCED_LEADER_EPOCH');
  if (image.remoteTopic(topicId)?.prefix === prefix) return undefined;
  return failure('INVALID_UPDATE_VERSION', 'Tiered storage was switched off in the meantime.');
}

function changed(before: RemoteLogState, { next, startOffset }: RemoteLogChange): RemoteLogState | Failure {
  if (next === undefined || next.commitId === before.commitId) return startingAt(before, startOffset);
  // DeleteRecords may have moved the start during the upload.
  const after = startingAt(next, Math.max(startOffset, before.startOffset));
  if (after.version === before.version + 1 && after.endOffset >= before.endOffset) return after;
  const message = `Version ${next.version}, which ends at ${next.endOffset}, does not follow version ${before.version}, which ends at ${before.endOffset}.`;
  return failure('INVALID_UPDATE_VERSION', message);
}

function startingAt(state: RemoteLogState, startOffset: number): RemoteLogState {
  if (startOffset <= state.startOffset) return state;
  if (startOffset < state.endOffset) return { ...state, startOffset };
  const { version, commitId, manifest } = state;
  return { ...EMPTY_REMOTE_LOG, version, commitId, manifest, startOffset, endOffset: startOffset };
}

/** Sent when the objects of a retired topic are gone, or must stay for another cluster. */
export const forgetRetiredPrefix = defineCommand({
  type: 'forgetRetiredPrefix',
  code: 81,
  fields: { prefix: text },
  response: {},
  handle: ({ prefix }, { image }) =>
    commandResult(
      {},
      retiredPrefixTable.of(image.parts).get(prefix) === undefined
        ? []
        : [{ type: 'removeRetiredPrefix', prefix }],
    ),
});
