// Finds jobs that were added without an explicit ID. Such a job has an ID that is derived from the partition
// and offset where it was first written. It moves to a new offset when its delay ends or when it is resent.
// Moved jobs are indexed lazily, by the first lookup that needs them.

import { Semaphore } from '@tidemark/async';
import type { ScheduleClient, ScheduleForwarder } from '@tidemark/coordinators';
import { encodeUtf8, failure, isFailure, type Clock, type Failure, type Offset } from '@tidemark/core';
import { derivedJobId, jobIdOf, parseDerivedJobId, type RecordCursor } from '@tidemark/record';
import type { Partition } from '@tidemark/replica';
import type { JobView } from '../backlog/job-page.ts';
import type { JobQueries } from '../backlog/job-queries.ts';
import { ALL_RECORDS, isSelected } from '../scan/job-selection.ts';
import { KeyIndex } from '../scan/key-index.ts';
import { rangeOfOffsets, scanRecords } from '../scan/scan-records.ts';
import type { SharePartitions } from '../share-partition/share-partitions.ts';

export interface DerivedJobIdsOptions {
  readonly clock: Clock;
  readonly queries: Pick<JobQueries, 'view'>;
  readonly sharePartitions: Pick<SharePartitions, 'stored'>;
  readonly schedules: Pick<ScheduleClient, 'sendWithTimeout' | 'isUsed'>;
  readonly forwarder: Pick<ScheduleForwarder, 'accepted'>;
}

export interface JobLocation {
  readonly offset: number;
  readonly isDelayed: boolean;
  readonly isFinished: boolean;
}

interface MovedJobs {
  readonly index: KeyIndex;
  readonly scans: Semaphore;
  /**
   * The offset up to which thinning (the removal of finished records from old segments) had run when the
   * index was created.
   */
  readonly thinnedEnd: number;
  /** The index covers the offsets from `from` up to, but not including, `to`. */
  from: number;
  to: number;
}

const TIMEOUT_MS = 2_000;
const UNDECIDED = failure('OFFSET_NOT_AVAILABLE', 'the job is in an open transaction');

export class DerivedJobIds {
  readonly #options: DerivedJobIdsOptions;
  /**
   * The index of moved jobs for each leadership of a partition. It is garbage collected with the leadership.
   */
  readonly #moved = new WeakMap<object, MovedJobs>();

  constructor(options: DerivedJobIdsOptions) {
    this.#options = options;
  }

  /**
   * Looks up jobs of a queue by their derived IDs in one partition. A finished job is found only at the
   * offset that its ID encodes.
   */
  async find(
    queue: string,
    partition: Partition,
    ids: readonly string[],
  ): Promise<ReadonlyMap<string, JobLocation> | Failure> {
    const found = await this.#find(queue, partition, ids);
    if (isFailure(found) || ids.every((id) => found.get(id)?.isFinished === false)) return found;
    return (await this.#options.sharePartitions.stored(queue, partition)) ?? found;
  }

  async #find(
    queue: string,
    partition: Partition,
    ids: readonly string[],
  ): Promise<ReadonlyMap<string, JobLocation> | Failure> {
    const { clock, queries } = this.#options;
    const { topic, topicId, index } = partition;
    const deadlineMs = clock.monotonicMs() + TIMEOUT_MS;
    const view = await queries.view(queue, { topic, topicId, partition: index }, deadlineMs);
    if (isFailure(view)) return view;
    if (!view.isInspected) return loading(partition);
    const first = new Map<string, number>();
    for (const id of ids) {
      const derived = parseDerivedJobId(id)!;
      if (derived.partition === index && topicId.startsWith(derived.topicTag)) first.set(id, derived.offset);
    }
    const found = new Map<string, JobLocation>();
    const unread = await readJobLocations(view, [...first.values()], found);
    // Jobs move only within the queue's own topic. In a bound topic, a delayed record is not a job yet, and
    // resent jobs are never appended there.
    if (unread !== undefined || topic !== queue) return unread ?? found;
    // Query `__schedules` before searching the log for moved jobs. A due job is appended to the log before it
    // leaves `__schedules`, so this order cannot miss it.
    const delayed = [...first].filter(([id]) => !found.has(id));
    const unasked = await this.#findDelayed(partition, delayed, found);
    const missing = ids.filter((id) => found.get(id)?.isFinished !== false);
    if (unasked !== undefined || missing.length === 0) return unasked ?? found;
    const offsets = await this.#movedTo(view, missing, deadlineMs);
    return (isFailure(offsets) ? offsets : await readJobLocations(view, offsets, found)) ?? found;
  }

  async #findDelayed(
    partition: Partition,
    jobs: readonly (readonly [id: string, offset: number])[],
    found: Map<string, JobLocation>,
  ): Promise<Failure | undefined> {
    const { schedules, forwarder } = this.#options;
    const stored = jobs.filter(([, offset]) => offset < partition.highWatermark);
    if (stored.length === 0) return undefined;
    const offsets = stored.map(([, offset]) => offset as Offset);
    const late = await forwarder.accepted(partition, (Math.max(...offsets) + 1) as Offset, TIMEOUT_MS);
    if (late !== undefined || !schedules.isUsed) return late;
    const destination = { topicId: partition.topicId, partition: partition.index };
    const response = await schedules.sendWithTimeout('areWaiting', { destination, offsets }, TIMEOUT_MS);
    if (isFailure(response)) return failure('LEADER_NOT_AVAILABLE', response.message);
    for (const [at, [id, offset]] of stored.entries())
      if (response.leaderEpochs[at] === parseDerivedJobId(id)!.leaderEpoch)
        found.set(id, { offset, isDelayed: true, isFinished: false });
    return undefined;
  }

  /**
   * Returns the candidate offsets to which unfinished jobs with these IDs have moved. The index stores
   * hashes, so the caller must verify each record.
   */
  async #movedTo(view: JobView, ids: readonly string[], deadlineMs: number): Promise<number[] | Failure> {
    const { partition, jobs } = view;
    const leadership = partition.leading;
    if (leadership === undefined) return loading(partition);
    const from = Math.min(jobs.next(undefined, 0), partition.highWatermark);
    let known = this.#moved.get(leadership);
    const thinnedEnd = partition.localLog.thinning.passes.endOffset;
    // One old unfinished job keeps `from` from advancing, so the index would grow without limit. Rebuild it
    // when thinning has removed the finished jobs from most of its range.
    if (
      known !== undefined &&
      thinnedEnd - Math.max(from, known.thinnedEnd) > partition.highWatermark - thinnedEnd
    )
      known = undefined;
    // Rebuild the index if `from` has moved back, which happens when a seek makes earlier jobs unfinished
    // again.
    if (known === undefined || from < known.from)
      known = { index: new KeyIndex(), scans: new Semaphore(1), thinnedEnd, from, to: from };
    const moved = known;
    this.#moved.set(leadership, moved);
    moved.from = from;
    moved.index.dropBefore(from);
    const to = partition.highWatermark;
    const failed = await moved.scans.run(async () => {
      const nextNeeded = (offset: number): number => view.jobs.next(undefined, offset);
      const range = { selection: ALL_RECORDS, from: Math.max(from, moved.to), to, nextNeeded };
      const scanned = await scanRecords(view, range, { deadlineMs }, (records) => {
        for (const record of records.jobs()) {
          const id = record.headerCount === 0 ? undefined : idOfRecord(partition, record);
          if (id !== undefined && parseDerivedJobId(id) !== undefined && id !== idAt(partition, record))
            moved.index.add(encodeUtf8(id), record.offset);
        }
        moved.to = records.endOffset;
        return 'continue';
      });
      if (isFailure(scanned)) return scanned;
      return scanned.nextOffset < to ? loading(partition) : undefined;
    });
    const offsets = ids.flatMap((id) => moved.index.find(encodeUtf8(id), from).map(({ offset }) => offset));
    return failed ?? offsets.filter((offset) => jobs.describe(offset) !== undefined);
  }
}

/** Adds the jobs at these offsets to `found`. */
async function readJobLocations(
  view: JobView,
  offsets: readonly number[],
  found: Map<string, JobLocation>,
): Promise<Failure | undefined> {
  const { partition, jobs, selection } = view;
  const wanted = new Set(offsets);
  const sorted = [...wanted].sort((one, other) => one - other);
  const range = rangeOfOffsets({ ...selection, filter: undefined }, sorted);
  const scanned = await scanRecords(view, range, {}, (records) => {
    for (const { firstOffset, lastOffset } of records.undecided)
      if (sorted.some((offset) => offset >= firstOffset && offset <= lastOffset)) return UNDECIDED;
    for (const record of records.jobs()) {
      const { offset } = record;
      if (!wanted.has(offset)) continue;
      const state = jobs.describe(offset)?.state;
      if (state === 'waiting' && !isSelected(selection, record)) continue;
      found.set(idOfRecord(partition, record), { offset, isDelayed: false, isFinished: state === undefined });
    }
    return 'continue';
  });
  return isFailure(scanned) ? scanned : undefined;
}

const idAt = ({ topicId, index }: Partition, { offset, leaderEpoch }: RecordCursor): string =>
  derivedJobId({ topicId, partition: index, offset, leaderEpoch });

const idOfRecord = ({ topicId, index }: Partition, record: RecordCursor): string =>
  jobIdOf(record.headers(), {
    topicId,
    partition: index,
    offset: record.offset,
    leaderEpoch: record.leaderEpoch,
  });

const loading = ({ log }: Partition): Failure =>
  failure('OFFSET_NOT_AVAILABLE', `the leader is still loading the jobs of ${log.name}: try again`);
