// The states of share partitions in one partition of `__share_group_state`, while this broker leads it.
//
// Contract: that of `Shard`. The leader of the consumed partition reads the state once and then writes its changes. Epochs fence earlier
// leaders and outdated states.

import {
  failure,
  invariant,
  isTooLong,
  MAX_STRING_BYTES,
  NO_OUTPUT,
  Timeline,
  type EncodedRecord,
  type Failure,
  type Shard,
  type ShardOutput,
  type ShardTime,
  type TopicId,
} from '@tidemark/core';
import { mergeBatches, type ShareStateChange, type StateBatch } from './share-state.ts';
import {
  decodeShareStateRecord,
  encodeShareStateRecord,
  type SharePartitionId,
  type ShareSnapshot,
  type ShareStateRecord,
} from './share-state-record.ts';
import type { ShareStateReply, ShareStateRequest, WriteStarts } from './share-state-request.ts';
import { encodeStartsRecord, type StartsRecord, type StoredStarts } from './stored-starts.ts';

export interface ShareStateTypes {
  readonly request: ShareStateRequest | WriteStarts;
  readonly record: ShareStateRecord | StartsRecord;
  readonly reply: ShareStateReply;
}

export type ShareStateOutput = ShardOutput<ShareStateTypes>;

/** The latest snapshot with all later changes. */
interface KnownState extends ShareSnapshot {
  readonly id: SharePartitionId;
  /** The changes since the snapshot. */
  readonly changed: readonly StateBatch[];
}

/** States with fewer batches are written as a whole. */
const SMALL = 16;
/** The only key in the timeline of a share partition. */
const STATE = '';

/** Kafka's key of a share partition. Its hash selects the partition of `__share_group_state`. */
export const shareStateKey = ({ groupId, topicId, partition }: SharePartitionId): string =>
  `${groupId}:${topicId}:${partition}`;

export class ShareStateShard implements Shard<ShareStateTypes> {
  /** A large state has many updates, and each contains the changes of the earlier ones. */
  readonly skipsReplaced = true;
  readonly decode = decodeShareStateRecord;
  readonly #states = new Timeline<KnownState>();
  /** By group. */
  readonly #starts = new Timeline<StoredStarts>();
  #serving: 'loading' | 'active' | 'resigned' = 'loading';

  encode(record: ShareStateTypes['record']): EncodedRecord {
    return record.type === 'starts' ? encodeStartsRecord(record) : encodeShareStateRecord(record);
  }

  nameOf(record: ShareStateTypes['record']): string {
    if (record.type === 'starts') return `the rate limit of share group ${record.groupId}`;
    const { id } = record;
    return `partition ${id.topicId}-${id.partition} of share group ${id.groupId}`;
  }

  replay(record: ShareStateTypes['record'], offset: number): void {
    if (record.type === 'starts') {
      this.#starts.set(offset, record.groupId, STATE, record.value);
      return;
    }
    const key = shareStateKey(record.id);
    if (record.type === 'snapshot') {
      const { id, value } = record;
      this.#states.set(offset, key, STATE, value && { ...value, id, changed: [] });
      return;
    }
    const state = this.#latest(key);
    // Compaction keeps the last update, even if there is a newer snapshot.
    if (record.value === undefined || state?.snapshotEpoch !== record.value.snapshotEpoch) return;
    const { batches: changed, startOffset, ...fields } = record.value;
    const batches = mergeBatches(state.batches, changed, startOffset);
    this.#states.set(offset, key, STATE, { ...state, ...fields, startOffset, batches, changed });
  }

  committed(highWatermark: number): ShareStateOutput {
    this.#states.commit(highWatermark);
    this.#starts.commit(highWatermark);
    return NO_OUTPUT;
  }

  revertTo(endOffset: number): void {
    this.#states.revertTo(endOffset);
    this.#starts.revertTo(endOffset);
  }

  activate(): ShareStateOutput {
    invariant(this.#serving === 'loading', 'a shard is activated twice');
    this.#serving = 'active';
    return NO_OUTPUT;
  }

  handle(request: ShareStateTypes['request'], time: ShardTime): ShareStateOutput {
    if (request.type === 'writeStarts') {
      if (this.#serving !== 'active') return this.#answered(request, failure('NOT_COORDINATOR'));
      const { groupId, value } = request;
      return this.#answered(request, { ok: true }, [{ type: 'starts', groupId, value }]);
    }
    const state = this.#latest(shareStateKey(request.id));
    const refused = this.#refusal(request, state);
    if (refused !== undefined) return this.#answered(request, refused);
    switch (request.type) {
      case 'initialize':
        return this.#answered(request, { ok: true }, [initialized(request, state, time)]);
      case 'delete':
        return this.#answered(request, { ok: true }, tombstones(request.id));
      case 'read': {
        const record = changed(state!, request.leaderEpoch, unchanged(state!), time);
        // The record is also written if the epoch is the same: the response must not be sent before everything in it is committed.
        return this.#answered(request, { ok: true, state: state! }, [record]);
      }
      case 'write': {
        const { leaderEpoch, change } = request;
        return this.#answered(request, { ok: true }, [changed(state!, leaderEpoch, change, time)]);
      }
    }
  }

  tick(): ShareStateOutput {
    return NO_OUTPUT;
  }

  resign(): ShareStateOutput {
    this.#serving = 'resigned';
    return NO_OUTPUT;
  }

  /** The committed state, for the offsets of the group. */
  describe(id: SharePartitionId): ShareSnapshot | undefined {
    return this.#states.committed(shareStateKey(id)).get(STATE);
  }

  /** All committed states. */
  *states(): Generator<ShareSnapshot & { readonly id: SharePartitionId }> {
    for (const key of this.#states.committedOwners()) yield this.#states.committed(key).get(STATE)!;
  }

  /** The committed starts, by group. */
  *starts(): Generator<readonly [string, StoredStarts]> {
    for (const groupId of this.#starts.committedOwners())
      yield [groupId, this.#starts.committed(groupId).get(STATE)!];
  }

  /** Deletes the states of topics that do not exist. Call it again while it returns records. */
  deleteMissing(exists: (topicId: TopicId) => boolean, maxRecords: number): ShareStateOutput {
    if (this.#serving !== 'active') return NO_OUTPUT;
    const records: ShareStateRecord[] = [];
    for (const key of this.#states.latestOwners()) {
      if (records.length + 2 > Math.max(2, maxRecords)) break;
      const { id } = this.#latest(key)!;
      if (!exists(id.topicId)) records.push(...tombstones(id));
    }
    return { ...NO_OUTPUT, records };
  }

  #latest(key: string): KnownState | undefined {
    return this.#states.latest(key).get(STATE);
  }

  #refusal(request: ShareStateRequest, state: KnownState | undefined): Failure | undefined {
    if (this.#serving === 'loading') return failure('COORDINATOR_LOAD_IN_PROGRESS');
    if (this.#serving === 'resigned') return failure('NOT_COORDINATOR');
    if (isTooLong(request.id.groupId)) {
      return failure('INVALID_GROUP_ID', `the group ID is longer than ${MAX_STRING_BYTES} bytes`);
    }
    if (request.type === 'delete') return undefined;
    if (request.type === 'initialize') {
      return (state?.stateEpoch ?? -1) <= request.stateEpoch
        ? undefined
        : fencedState(request.stateEpoch, state!.stateEpoch);
    }
    if (state === undefined) {
      const { groupId, topicId, partition } = request.id;
      const name = `${topicId}-${partition}`;
      return failure(
        'RESOURCE_NOT_FOUND',
        `share group ${groupId.slice(0, 64)} does not consume ${name} yet`,
      );
    }
    if (request.leaderEpoch < state.leaderEpoch) {
      const message = `leader epoch ${request.leaderEpoch} has ended, the current one is ${state.leaderEpoch}`;
      return failure('FENCED_LEADER_EPOCH', message);
    }
    if (request.type === 'read') return undefined;
    const { stateEpoch, createTimestampMs } = request.state;
    return stateEpoch === state.stateEpoch && createTimestampMs === state.createTimestampMs
      ? undefined
      : fencedState(stateEpoch, state.stateEpoch);
  }

  #answered(
    { type, requestId }: ShareStateTypes['request'],
    response: ShareStateReply['response'],
    records: ShareStateOutput['records'] = [],
  ): ShareStateOutput {
    return { ...NO_OUTPUT, records, replies: [{ type, requestId, response }] };
  }
}

const fencedState = (epoch: number, current: number): Failure =>
  failure(
    'FENCED_STATE_EPOCH',
    `the state of the share group was replaced: its epoch is ${current}, and the request has ${epoch}`,
  );

/** Compaction removes the records of both types. */
const tombstones = (id: SharePartitionId): readonly ShareStateRecord[] => [
  { id, type: 'snapshot', value: undefined },
  { id, type: 'update', value: undefined },
];

const unchanged = ({ startOffset, completeCount }: KnownState): ShareStateChange => ({
  ...{ startOffset, completeCount, batches: [] },
});

function initialized(
  { id, stateEpoch, startOffset }: Extract<ShareStateRequest, { type: 'initialize' }>,
  state: KnownState | undefined,
  { timestampMs }: ShardTime,
): ShareStateRecord {
  // Repeated, so that the response waits until the state is committed.
  if (state?.stateEpoch === stateEpoch) return snapshot(state, timestampMs);
  const value: ShareSnapshot = {
    ...{ stateEpoch, startOffset, completeCount: 0, batches: [] },
    snapshotEpoch: (state?.snapshotEpoch ?? -1) + 1,
    // The next leader to read the state is at least as new.
    leaderEpoch: state?.leaderEpoch ?? 0,
    ...{ createTimestampMs: timestampMs, writeTimestampMs: timestampMs },
  };
  return { id, type: 'snapshot', value };
}

/** Writes the smaller record: the changes since the last snapshot, or a new snapshot. */
function changed(
  state: KnownState,
  leaderEpoch: number,
  { startOffset, completeCount, batches }: ShareStateChange,
  { timestampMs }: ShardTime,
): ShareStateRecord {
  const all = mergeBatches(state.batches, batches, startOffset);
  const sinceSnapshot = mergeBatches(state.changed, batches, startOffset);
  const fields = { leaderEpoch, startOffset, completeCount };
  if (all.length <= SMALL || 2 * sinceSnapshot.length > all.length) {
    return snapshot({ ...state, ...fields, batches: all }, timestampMs);
  }
  const { id, snapshotEpoch } = state;
  return { id, type: 'update', value: { ...fields, snapshotEpoch, batches: sinceSnapshot } };
}

function snapshot({ id, changed: _, ...state }: KnownState, writeTimestampMs: number): ShareStateRecord {
  const value = { ...state, snapshotEpoch: state.snapshotEpoch + 1, writeTimestampMs };
  return { id, type: 'snapshot', value };
}
