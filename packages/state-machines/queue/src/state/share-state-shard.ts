// Coordinates the share partition states in one partition of `__share_group_state` while this broker leads
// it. The class follows the contract of `Shard`.
//
// The leader of a consumed partition reads its state once and then writes changes. Epochs fence earlier
// leaders and outdated states. Requests write only snapshots and updates, and `tick` keeps those records
// small by moving their batches to pages.

import { exceedsMaxStringBytes, MAX_STRING_BYTES } from '@tidemark/codec';
import {
  failure,
  invariant,
  NO_OUTPUT,
  TimelineMap,
  type EncodedRecord,
  type Failure,
  type Shard,
  type ShardOutput,
  type ShardTime,
  type TopicId,
  stringBytes,
} from '@tidemark/core';
import { PageTable } from './page-table.ts';
import { moveToPages, type PagedState } from './paged-state.ts';
import {
  encodeRateWindowRecord,
  type RateWindowRecord,
  type StoredRateWindow,
} from './rate-window-record.ts';
import {
  decodeShareStateRecord,
  encodeShareStateRecord,
  type SharePartitionId,
  type ShareSnapshot,
  type ShareStateRecord,
  type StoredPage,
} from './share-state-record.ts';
import type {
  ShareStateReply,
  ShareStateRequest,
  WriteRateWindow,
  WriteSlots,
} from './share-state-request.ts';
import { MAX_WRITTEN_BATCHES, mergeBatches, type ShareStateChange, type StateBatch } from './share-state.ts';
import { encodeSlotsRecord, type SlotsRecord, type StoredSlots } from './slots-record.ts';

export interface ShareStateShardTypes {
  readonly request: ShareStateRequest | WriteRateWindow | WriteSlots;
  readonly record: ShareStateRecord | RateWindowRecord | SlotsRecord;
  readonly reply: ShareStateReply;
}

export type ShareStateOutput = ShardOutput<ShareStateShardTypes>;

export interface PagingOptions {
  /**
   * The maximum number of batches in a page. A snapshot's batches are moved to pages once they exceed half
   * this number.
   */
  readonly pageBatches: number;
}

export const BATCHES_PER_PAGE = 256;

/** The latest snapshot with all later changes. */
interface KnownState extends ShareSnapshot {
  readonly id: SharePartitionId;
  /** The changes since the snapshot. */
  readonly changed: readonly StateBatch[];
}

/** A state with at most this many batches is always written as a snapshot instead of an update. */
const SMALL = 16;
/** Soft limit on the total size of the pages in one write. A write can exceed it by a few pages. */
const MAX_PAGES_BYTES = 64 * 1024;
/**
 * `TimelineMap` has two levels of keys. Each share partition or group has only one value here, so this
 * constant is the inner key.
 */
const STATE = '';

/**
 * The price of a share partition in bytes of heap. Most of it is for the leader of the consumed partition,
 * which keeps the state in memory while the group uses it.
 */
const SHARE_PARTITION_BYTES = 64 * 1024;
/** The state with the empty group ID belongs to the job IDs of a partition. */
const JOB_ID_STATE_BYTES = 24 * 1024;
const BATCH_BYTES = 96;
/** The price of the object that enforces a group's limit on its rate or its active records. */
const LIMITER_BYTES = 2_048;

const stateBytes = ({ id, batches, changed }: KnownState): number =>
  (id.groupId === '' ? JOB_ID_STATE_BYTES : SHARE_PARTITION_BYTES) +
  2 * stringBytes(id.groupId) +
  BATCH_BYTES * (batches.length + changed.length);

/** Kafka's key of a share partition. Its hash selects the partition of `__share_group_state`. */
export const shareStateKey = ({ groupId, topicId, partition }: SharePartitionId): string =>
  `${groupId}:${topicId}:${partition}`;

export class ShareStateShard implements Shard<ShareStateShardTypes> {
  /**
   * Lets loading skip records that a later record with the same key replaces. A large state has many updates,
   * and each one includes the changes of the earlier ones.
   */
  readonly skipsReplaced = true;
  readonly decode = decodeShareStateRecord;
  readonly #states = new TimelineMap<KnownState>(stateBytes);
  /** Map from group ID to the group's stored rate limit window. */
  readonly #starts = new TimelineMap<StoredRateWindow>(({ starts }) => LIMITER_BYTES + 160 * starts.length);
  readonly #slots = new TimelineMap<StoredSlots>(({ partitions }) => LIMITER_BYTES + 512 * partitions.length);
  readonly #pages = new PageTable();
  readonly #paging: PagingOptions;
  /** The keys of the states whose pages may have to be written or removed. `tick` serves them round-robin. */
  readonly #due = new Set<string>();
  #serving: 'loading' | 'active' | 'resigned' = 'loading';

  constructor(paging: PagingOptions) {
    this.#paging = paging;
  }

  get sizeBytes(): number {
    return this.#states.sizeBytes + this.#pages.sizeBytes + this.#starts.sizeBytes + this.#slots.sizeBytes;
  }

  encode(record: ShareStateShardTypes['record']): EncodedRecord {
    if (record.type === 'slots') return encodeSlotsRecord(record);
    return record.type === 'starts' ? encodeRateWindowRecord(record) : encodeShareStateRecord(record);
  }

  nameOf(record: ShareStateShardTypes['record']): string {
    if (record.type === 'starts') return `the rate limit of share group ${record.groupId}`;
    if (record.type === 'slots') return `the active records of share group ${record.groupId}`;
    const { id } = record;
    return `partition ${id.topicId}-${id.partition} of share group ${id.groupId}`;
  }

  replay(record: ShareStateShardTypes['record'], offset: number): void {
    if (record.type === 'starts') {
      this.#starts.set(offset, record.groupId, STATE, record.value);
      return;
    }
    if (record.type === 'slots') {
      this.#slots.set(offset, record.groupId, STATE, record.value);
      return;
    }
    const key = shareStateKey(record.id);
    if (record.type === 'page') this.#pages.set(offset, key, record.firstOffset, record.value);
    else this.#replayState(key, record, offset);
    if (this.#needsPaging(key) || this.#hasObsoletePages(key)) this.#due.add(key);
    else this.#due.delete(key);
  }

  #replayState(key: string, record: Exclude<ShareStateRecord, { type: 'page' }>, offset: number): void {
    if (record.type === 'snapshot') {
      const { id, value } = record;
      this.#states.set(offset, key, STATE, value && { ...value, id, changed: [] });
      return;
    }
    const state = this.#latest(key);
    // Ignore an update of an older snapshot. Updates have their own key, so compaction keeps the last one
    // even after a newer snapshot.
    if (record.value === undefined || state?.snapshotEpoch !== record.value.snapshotEpoch) return;
    const { batches: changed, startOffset, ...fields } = record.value;
    const batches = mergeBatches(state.batches, changed, startOffset);
    this.#states.set(offset, key, STATE, { ...state, ...fields, startOffset, batches, changed });
  }

  committed(highWatermark: number, time: ShardTime): ShareStateOutput {
    this.#states.commit(highWatermark);
    this.#starts.commit(highWatermark);
    this.#slots.commit(highWatermark);
    this.#pages.commit(highWatermark);
    return this.#nextTick(time);
  }

  revertTo(endOffset: number): void {
    for (const key of this.#states.revertTo(endOffset)) this.#due.add(key);
    for (const key of this.#pages.revertTo(endOffset)) this.#due.add(key);
    this.#starts.revertTo(endOffset);
    this.#slots.revertTo(endOffset);
  }

  writeFailed(_records: unknown, _failed: Failure, time: ShardTime): ShareStateOutput {
    return this.#nextTick(time);
  }

  activate(time: ShardTime): ShareStateOutput {
    invariant(this.#serving === 'loading', 'a shard is activated twice');
    this.#serving = 'active';
    return this.#nextTick(time);
  }

  handle(request: ShareStateShardTypes['request'], time: ShardTime): ShareStateOutput {
    if (request.type === 'writeStarts' || request.type === 'writeSlots') {
      if (this.#serving !== 'active') return this.#onResponse(request, failure('NOT_COORDINATOR'));
      const { type, groupId, value } = request;
      return this.#onResponse(request, { ok: true }, [
        type === 'writeSlots' ? { type: 'slots', groupId, value } : { type: 'starts', groupId, value },
      ]);
    }
    const key = shareStateKey(request.id);
    const state = this.#latest(key);
    const error = this.#rejectionReason(request, state);
    if (error !== undefined) return this.#onResponse(request, error);
    switch (request.type) {
      case 'initialize':
        return this.#onResponse(request, { ok: true }, [initialized(request, state, time)]);
      case 'delete':
        return this.#onResponse(request, { ok: true }, tombstones(request.id));
      case 'read': {
        const record = changed(
          state!,
          { leaderEpoch: request.leaderEpoch, writerEpoch: state!.writerEpoch },
          unchanged(state!),
          time,
        );
        const pages = [...this.#pagesOf(key, state!)];
        // Write a record even if the leader epoch is unchanged. The response waits for that record to commit,
        // so it never reveals uncommitted state.
        return this.#onResponse(request, { ok: true, state: { ...state!, pages } }, [record]);
      }
      case 'write': {
        const { leaderEpoch, change } = request;
        if (state!.batches.length > 2 * MAX_WRITTEN_BATCHES && this.#needsPaging(key)) {
          this.#due.add(key);
          return { ...this.#onResponse(request, BEHIND), nextDeadlineMs: time.nowMs };
        }
        return this.#onResponse(request, { ok: true }, [
          changed(state!, { leaderEpoch, writerEpoch: leaderEpoch }, change, time),
        ]);
      }
    }
  }

  /** Writes or removes the pages of one state. The next tick follows when these records are committed. */
  tick(time: ShardTime): ShareStateOutput {
    for (const key of this.#due) {
      this.#due.delete(key);
      const hasObsolete = this.#hasObsoletePages(key);
      if (!hasObsolete && !this.#needsPaging(key)) continue;
      this.#due.add(key);
      return { ...NO_OUTPUT, records: hasObsolete ? this.#pageTombstones(key) : this.#paged(key, time) };
    }
    return NO_OUTPUT;
  }

  resign(): ShareStateOutput {
    this.#serving = 'resigned';
    return NO_OUTPUT;
  }

  /** Returns the committed state without its pages, which is enough to report the group's offsets. */
  describe(id: SharePartitionId): ShareSnapshot | undefined {
    return this.#states.committed(shareStateKey(id)).get(STATE);
  }

  /** Yields all committed states. The attached pages are the latest ones, and may not be committed yet. */
  *states(): Generator<PagedState & ShareSnapshot & { readonly id: SharePartitionId }> {
    for (const key of this.#states.committedOwners()) {
      const state = this.#states.committed(key).get(STATE)!;
      const pages = this.#pagesOf(key, state);
      yield pages.length === 0 ? state : { ...state, pages };
    }
  }

  /** Yields each group ID with its committed rate limit window. */
  *starts(): Generator<readonly [string, StoredRateWindow]> {
    for (const groupId of this.#starts.committedOwners())
      yield [groupId, this.#starts.committed(groupId).get(STATE)!];
  }

  /** Yields each group ID with its committed `SlotTable` entries. */
  *slots(): Generator<readonly [string, StoredSlots]> {
    for (const groupId of this.#slots.committedOwners())
      yield [groupId, this.#slots.committed(groupId).get(STATE)!];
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

  #nextTick({ nowMs }: ShardTime): ShareStateOutput {
    return this.#due.size === 0 ? NO_OUTPUT : { records: [], replies: [], nextDeadlineMs: nowMs };
  }

  /**
   * Returns the pages of `state`, ignoring pages left over from a replaced state. Checking the first page is
   * enough, because new pages are written only after all obsolete ones are removed.
   */
  #pagesOf(key: string, state: KnownState): readonly StoredPage[] {
    const pages = this.#pages.of(key);
    return pages.length === 0 || isSameState(pages[0]!, state) ? pages : [];
  }

  #needsPaging(key: string): boolean {
    return 2 * (this.#latest(key)?.batches.length ?? 0) > this.#paging.pageBatches;
  }

  #hasObsoletePages(key: string): boolean {
    const [first] = this.#pages.of(key);
    return first !== undefined && isObsolete(first, this.#latest(key));
  }

  #pageTombstones(key: string): readonly ShareStateRecord[] {
    const pages = this.#pages.of(key);
    const state = this.#latest(key);
    return pages
      .slice(0, Math.ceil(MAX_PAGES_BYTES / maxKeyBytes(pages[0]!.id)))
      .filter((page) => isObsolete(page, state))
      .map(({ id, firstOffset }) => ({ id, type: 'page', firstOffset, value: undefined }));
  }

  /**
   * Returns the records that move a state's batches to pages: the changed pages, and a snapshot without the
   * moved batches.
   */
  #paged(key: string, { timestampMs }: ShardTime): readonly ShareStateRecord[] {
    const state = this.#latest(key)!;
    const { id, stateEpoch, createTimestampMs, startOffset } = state;
    const { pages, batches } = moveToPages(
      { startOffset, batches: state.batches, pages: this.#pages.of(key) },
      { pageBatches: this.#paging.pageBatches, maxBytes: MAX_PAGES_BYTES, keyBytes: maxKeyBytes(id) },
    );
    const records = [...pages].map(([firstOffset, page]): ShareStateRecord => {
      return { id, type: 'page', firstOffset, value: page && { id, stateEpoch, createTimestampMs, ...page } };
    });
    return [...records, snapshot({ ...state, batches }, timestampMs)];
  }

  #rejectionReason(request: ShareStateRequest, state: KnownState | undefined): Failure | undefined {
    if (this.#serving === 'loading') return failure('COORDINATOR_LOAD_IN_PROGRESS');
    if (this.#serving === 'resigned') return failure('NOT_COORDINATOR');
    if (exceedsMaxStringBytes(request.id.groupId)) {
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
    return isSameState(request.state, state)
      ? undefined
      : fencedState(request.state.stateEpoch, state.stateEpoch);
  }

  #onResponse(
    { type, requestId }: ShareStateShardTypes['request'],
    response: ShareStateReply['response'],
    records: ShareStateOutput['records'] = [],
  ): ShareStateOutput {
    return { ...NO_OUTPUT, records, replies: [{ type, requestId, response }] };
  }
}

const BEHIND = failure(
  'COORDINATOR_LOAD_IN_PROGRESS',
  'earlier changes of the state are being moved to its pages',
);

type StateIdentity = Pick<ShareSnapshot, 'createTimestampMs' | 'stateEpoch'>;

const isSameState = (one: StateIdentity, other: StateIdentity): boolean =>
  one.stateEpoch === other.stateEpoch && one.createTimestampMs === other.createTimestampMs;

const isObsolete = (page: StoredPage, state: KnownState | undefined): boolean =>
  state === undefined || !isSameState(page, state) || page.lastOffset < state.startOffset;

/** Returns an upper bound on the size of a page's key plus the overhead of its record. */
const maxKeyBytes = ({ groupId }: SharePartitionId): number => 64 + 3 * groupId.length;

const fencedState = (epoch: number, current: number): Failure =>
  failure(
    'FENCED_STATE_EPOCH',
    `the state of the share group was replaced: its epoch is ${current}, and the request has ${epoch}`,
  );

/** Snapshots and updates have different keys, so deleting a state needs a tombstone for each. */
const tombstones = (id: SharePartitionId): readonly ShareStateRecord[] => [
  { id, type: 'snapshot', value: undefined },
  { id, type: 'update', value: undefined },
];

const unchanged = ({ startOffset, completeCount }: KnownState): ShareStateChange => ({
  startOffset,
  completeCount,
  batches: [],
});

function initialized(
  { id, stateEpoch, startOffset }: Extract<ShareStateRequest, { type: 'initialize' }>,
  state: KnownState | undefined,
  { timestampMs }: ShardTime,
): ShareStateRecord {
  // For a retried request, write the unchanged state again, so that the response waits until the state is
  // committed.
  if (state?.stateEpoch === stateEpoch) return snapshot(state, timestampMs);
  const value: ShareSnapshot = {
    stateEpoch,
    startOffset,
    completeCount: 0,
    batches: [],
    snapshotEpoch: (state?.snapshotEpoch ?? -1) + 1,
    // Keep the leader epoch of the replaced state. The next leader to read the state has at least this epoch.
    leaderEpoch: state?.leaderEpoch ?? 0,
    createTimestampMs: timestampMs,
    writeTimestampMs: timestampMs,
  };
  return { id, type: 'snapshot', value };
}

/**
 * Returns the record that persists a change. It is an update, unless the state is small or more than half of
 * it has changed since the last snapshot. Then it is a new snapshot.
 */
function changed(
  state: KnownState,
  { leaderEpoch, writerEpoch }: Pick<ShareSnapshot, 'leaderEpoch' | 'writerEpoch'>,
  { startOffset, completeCount, batches, eventOffset = state.eventOffset }: ShareStateChange,
  { timestampMs }: ShardTime,
): ShareStateRecord {
  const all = mergeBatches(state.batches, batches, startOffset);
  const sinceSnapshot = mergeBatches(state.changed, batches, startOffset);
  const fields = {
    leaderEpoch,
    startOffset,
    completeCount,
    ...(eventOffset !== undefined && { eventOffset }),
    ...(writerEpoch !== undefined && { writerEpoch }),
  };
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
