// Persists the two facts about a partition's job IDs that are not in its log: the offset from which a new
// leader loads IDs, and the offsets of cancelled jobs. They are stored as a share state under a reserved
// group ID, so they are fenced by leader epochs and deleted with the topic.
//
// Contract: use one instance per leadership. Calls run in order, and retry until the leadership ends.

import type { Sleeper } from '@tidemark/async';
import type { ShareStateClient } from '@tidemark/coordinators';
import { failure, invariant, isFailure, OffsetSet, partitionName, type Failure } from '@tidemark/core';
import {
  allStateBatches,
  applyStateChange,
  includesOffset,
  mergeBatches,
  stateChangeOnLoad,
  type SharePartitionId,
  type ShareSnapshot,
  type StateBatch,
} from '@tidemark/queue';
import type { Partition } from '@tidemark/replica';
import { JOB_ID_STATE_GROUP } from '../share-partition/share-partitions.ts';

export type JobIdStates = Pick<ShareStateClient, 'initialize' | 'isEmpty' | 'read' | 'summary' | 'write'>;

/**
 * Maximum number of offset ranges of cancelled jobs. This many take about 8 MB, and each cancellation copies
 * the whole list.
 */
const MAX_CANCELLED_RANGES = 100_000;
/**
 * `forget` runs only if at least this many ranges could be dropped, because it costs a checkpoint of the
 * share group.
 */
const MIN_FORGOTTEN_RANGES = 32;

const isCancellation = ({ state }: StateBatch): boolean => state !== 'available';
const toOffsetSet = (batches: readonly StateBatch[]): OffsetSet =>
  OffsetSet.fromRanges(batches.map(({ firstOffset, lastOffset }) => [firstOffset, lastOffset + 1]));

export class JobIdState {
  readonly #partition: Partition;
  readonly #leaderEpoch: number;
  readonly #id: SharePartitionId;
  readonly #states: JobIdStates;
  readonly #sleeper: Sleeper;
  /** The offsets of cancelled jobs that are batched into the next write. */
  readonly #unwritten = new Set<number>();
  #nextWrite: Promise<Failure | undefined> | undefined;
  #state: ShareSnapshot | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(partition: Partition, states: JobIdStates, sleeper: Sleeper) {
    this.#partition = partition;
    this.#leaderEpoch = partition.leaderEpoch;
    this.#id = { groupId: JOB_ID_STATE_GROUP, topicId: partition.topicId, partition: partition.index };
    this.#states = states;
    this.#sleeper = sleeper;
  }

  /**
   * The offset from which a new leader loads IDs. Only delayed jobs can hold an ID before it. `open` must
   * have succeeded.
   */
  get startOffset(): number {
    return this.#state!.startOffset;
  }

  /**
   * Reads the state, and creates it first if necessary. A new state starts at `firstOffset`, which defaults
   * to the high watermark.
   */
  open(firstOffset?: number): Promise<Failure | undefined> {
    return this.#serialize(async () => {
      let state = await this.#read();
      if (isFailure(state) && state.error === 'RESOURCE_NOT_FOUND') {
        const startOffset = firstOffset ?? this.#partition.highWatermark;
        const failed = await this.#states.initialize({ ...this.#id, stateEpoch: 0, startOffset });
        state = failed ?? (await this.#read());
      }
      if (isFailure(state)) return state;
      this.#state = state;
      return undefined;
    });
  }

  /**
   * Reads the offset ranges of cancelled jobs. Fails if a newer leader has fenced this one, because that
   * leader could add more cancellations.
   */
  cancelled(): Promise<readonly StateBatch[] | Failure> {
    return this.#serialize(async () => {
      const state = await this.#read();
      if (!isFailure(state)) return state.batches;
      return state.error === 'RESOURCE_NOT_FOUND' ? [] : state;
    });
  }

  /** Whether a cancellation is stored for the job at `offset`. `open` must have succeeded. */
  isCancelled(offset: number): boolean {
    return includesOffset(this.#state!.batches, offset);
  }

  /**
   * Persists the cancellation of the job at `offset`. Fails with POLICY_VIOLATION at `MAX_CANCELLED_RANGES`.
   * `open` must have succeeded.
   */
  cancel(offset: number): Promise<Failure | undefined> {
    this.#unwritten.add(offset);
    return (this.#nextWrite ??= this.#serialize(async () => {
      const offsets = [...this.#unwritten].sort((one, other) => one - other);
      this.#unwritten.clear();
      this.#nextWrite = undefined;
      const { startOffset, batches } = this.#state!;
      if (batches.length >= MAX_CANCELLED_RANGES) {
        const name = partitionName(this.#partition.topic, this.#partition.index);
        const message = `${name} remembers ${batches.length} ranges of cancelled jobs, which is the limit: try again when workers have passed them and their window has passed`;
        return failure('POLICY_VIOLATION', message);
      }
      // Move the start offset back if necessary. Jobs without an explicit ID do not hold it back, so such a
      // job can be cancelled below it.
      return this.#write(
        Math.min(startOffset, offsets[0]!),
        offsets.map((at) => ({ firstOffset: at, lastOffset: at, state: 'archived', deliveryCount: 0 })),
      );
    }));
  }

  /**
   * Raises the start offset towards `offset`, but not past a cancellation that the queue's share group has
   * yet to pass. `open` must have succeeded.
   */
  advance(offset: number): Promise<Failure | undefined> {
    return this.#serialize(async () => {
      const { startOffset, batches } = this.#state!;
      let next = offset;
      if ((batches[0]?.firstOffset ?? Infinity) < offset) {
        const { topic, log } = this.#partition;
        const group = await this.#states.summary({ ...this.#id, groupId: topic });
        const passed = Math.max(isFailure(group) ? 0 : group.startOffset, log.logStartOffset);
        next = Math.min(
          offset,
          batches.find(({ lastOffset }) => lastOffset >= passed)?.firstOffset ?? offset,
        );
      }
      return next > startOffset ? this.#write(next, []) : undefined;
    });
  }

  /**
   * Drops the cancellations below `endOffset` whose jobs the share group has persisted as finished. This is
   * needed when one old unfinished job keeps `advance` from moving the start offset. `open` must have
   * succeeded.
   */
  async forget(
    endOffset: number,
    readUnfinished: () => Promise<OffsetSet | Failure>,
  ): Promise<Failure | undefined> {
    const known = this.#state!.batches;
    if ((known[MIN_FORGOTTEN_RANGES - 1]?.lastOffset ?? Infinity) >= endOffset) return undefined;
    // This call must stay outside `#serialize`. It can make the group load its state, which calls `cancelled`
    // and would deadlock.
    const unfinished = await readUnfinished();
    if (isFailure(unfinished)) return unfinished;
    const finished = unfinished.withAllFrom(endOffset).complement().intersection(toOffsetSet(known));
    if (finished.first === Infinity) return undefined;
    return this.#serialize(() => {
      const { startOffset, batches } = this.#state!;
      const kept = toOffsetSet(batches).intersection(finished.complement());
      // Clear each whole gap between two kept cancellations with a single range. Clearing the cancellations
      // one by one would not reduce the number of stored ranges.
      const cleared = [
        ...kept.withAllFrom(endOffset).complement().intersection(OffsetSet.allFrom(startOffset)).ranges(),
      ].filter(([from, to]) => finished.next(from) < to);
      return this.#write(
        startOffset,
        cleared.map(([from, to]) => ({
          firstOffset: from,
          lastOffset: to - 1,
          state: 'available',
          deliveryCount: 0,
        })),
      );
    });
  }

  async #read(): Promise<ShareSnapshot | Failure> {
    if (this.#states.isEmpty) return failure('RESOURCE_NOT_FOUND');
    const state = await this.#states.read(this.#id, this.#leaderEpoch, this.#sleeper);
    if (isFailure(state)) return state;
    // Drop the cancellations of jobs that were lost in an unclean election, so that they do not hit new jobs
    // at the same offsets.
    const { highWatermark, log } = this.#partition;
    const correction = stateChangeOnLoad(state, highWatermark, log.keptEndOffset(state.writerEpoch));
    const failed = correction && (await this.#states.write(this.#id, state, correction, this.#sleeper));
    if (failed !== undefined) return failed;
    const corrected = applyStateChange(state, correction);
    const batches = [...allStateBatches(corrected)].filter(isCancellation);
    return { ...state, startOffset: corrected.startOffset, batches };
  }

  async #write(startOffset: number, batches: readonly StateBatch[]): Promise<Failure | undefined> {
    const state = this.#state!;
    const movesBack = startOffset < state.startOffset;
    invariant(
      !movesBack || batches.length > 0,
      'only a cancellation moves the start offset of the job IDs back',
    );
    const change = {
      startOffset,
      ...(movesBack && { formerStartOffset: state.startOffset }),
      completeCount: 0,
      batches,
    };
    const failed = await this.#states.write(this.#id, state, change, this.#sleeper);
    if (failed !== undefined) return failed;
    this.#state = {
      ...state,
      startOffset,
      batches: mergeBatches(state.batches, batches, startOffset).filter(isCancellation),
    };
    return undefined;
  }

  #serialize<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(work);
    this.#last = result;
    return result;
  }
}
