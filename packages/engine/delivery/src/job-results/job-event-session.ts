// The queries of one client on the event log of a queue. Queries that are ready together share their reads of
// the log.
//
// Contract: each query gets one result, unless it is cancelled or the session fails. The result reflects at
// least the events that were committed when the query arrived, so it waits for the transactions that were
// open then. Events are read only in `next`, which limits their memory.

import { deferred } from '@tidemark/async';
import { isFailure, type Failure, type LeaderEpoch, type Offset } from '@tidemark/core';
import type { JobEventType } from '@tidemark/queue';
import { COMMITTED_RECORDS } from '../scan/job-selection.ts';
import { checkLeaderCaughtUp, rangeOfOffsets } from '../scan/scan-records.ts';
import type { MinuteOfJobs } from './job-activity.ts';
import type { JobEventIndex } from './job-event-index.ts';
import { readJobEvents, toStoredEvent, type StoredJobEvent } from './job-event-reads.ts';

export interface JobEventQuery {
  readonly correlationId: number;
  /** The ID of the job whose events are wanted, or undefined for the events of all jobs. */
  readonly id: string | undefined;
  readonly types: readonly JobEventType[];
  /** The event log offset at which to start, or undefined to start at the current end of the log. */
  readonly fromOffset: number | undefined;
  /**
   * The leader epoch that the client saw for the record before `fromOffset`, used to detect that the log was
   * truncated.
   */
  readonly lastEpoch?: LeaderEpoch | undefined;
  readonly maxCount: number;
  /**
   * What the query returns:
   * - `first`: the first matching events, which may be none.
   * - `wait`: like `first`, but waits until at least one event matches.
   * - `last`: the latest events of each type. This requires an `id`.
   * - `activity`: counts per minute instead of events. `id` must be undefined.
   */
  readonly mode: 'activity' | 'first' | 'last' | 'wait';
}

export interface JobEventResult {
  readonly correlationId: number;
  readonly events: readonly StoredJobEvent[];
  /** The `fromOffset` with which the client's next query continues. */
  readonly nextOffset: number;
  /**
   * True if the client may have missed events, because `fromOffset` is outside the log or the log has
   * diverged before it. The result then starts at the first event that may be new to the client.
   */
  readonly hasGap: boolean;
  /** True if the query has reached the end of the committed events. */
  readonly isAtEnd: boolean;
  /** The job counts per minute. Set only for queries in the mode `activity`. */
  readonly minutes?: readonly MinuteOfJobs[] | undefined;
}

interface Pending extends Omit<JobEventQuery, 'fromOffset' | 'lastEpoch'> {
  from: number;
  hasGap: boolean;
  /** The query waits until the transactions before this offset have ended. */
  readonly stableFrom: number;
  /**
   * Offsets that the index returned, but that turned out to contain no event of this job, as after a hash
   * collision.
   */
  falsePositives: Set<number> | undefined;
  stopListening: (() => void) | undefined;
  /**
   * The event that woke this waiting query, if it was small enough to keep. The query is then answered
   * without reading the log.
   */
  woken: StoredJobEvent | undefined;
}

/** The results that one call of `next` has collected, and its remaining byte budget. */
interface Round {
  readonly results: JobEventResult[];
  leftBytes: number;
}

const ROUND_BYTES = 1024 * 1024;
const ROUND_QUERIES = 1_000;
const ROUND_MS = 200;
const MAX_WOKEN_BYTES = 512;
/**
 * Event types of which a query in the mode `last` returns up to `maxCount` events. Of every other type, it
 * returns only the latest event.
 */
const REPEATED_TYPES: readonly JobEventType[] = ['failed', 'log'];

export class JobEventSession {
  readonly #index: JobEventIndex;
  readonly #leaderEpoch;
  readonly #pending = new Map<number, Pending>();
  readonly #ready = new Set<Pending>();
  /**
   * Waiting queries that are re-evaluated after any change of the log or the index. Queries that wait for one
   * job use an index listener instead.
   */
  readonly #parked = new Set<Pending>();
  #changed = deferred();
  /** The last stable offset as of the previous advance of the high watermark. */
  #stableOffset: number;
  #isLoading = false;
  #isClosed = false;
  #failure: Failure | undefined;

  constructor(index: JobEventIndex) {
    this.#index = index;
    this.#leaderEpoch = index.source.partition.leaderEpoch;
    this.#stableOffset = index.source.partition.lastStableOffset;
    index.appends.addReader(this);
    index.source.partition.watch(this.#watcher);
  }

  get size(): number {
    return this.#pending.size;
  }

  /**
   * Registers a query, whose result `next` will return. It replaces a pending query with the same correlation
   * ID.
   */
  add(query: JobEventQuery): void {
    const { highWatermark, lastStableOffset } = this.#index.source.partition;
    const { correlationId, id, types, maxCount, mode } = query;
    this.cancel(correlationId);
    const isPosition = query.fromOffset === undefined;
    const divergedAt = this.#findDivergence(query);
    const pending: Pending = {
      correlationId,
      id,
      types,
      maxCount,
      mode,
      from: divergedAt ?? query.fromOffset ?? lastStableOffset,
      hasGap: divergedAt !== undefined,
      stableFrom: mode === 'wait' || isPosition ? 0 : highWatermark,
      falsePositives: undefined,
      stopListening: undefined,
      woken: undefined,
    };
    this.#pending.set(correlationId, pending);
    this.#wake(pending);
  }

  cancel(correlationId: number): void {
    const query = this.#pending.get(correlationId);
    if (query === undefined) return;
    this.#pending.delete(correlationId);
    this.#ready.delete(query);
    this.#parked.delete(query);
    query.stopListening?.();
  }

  close(): void {
    this.#isClosed = true;
    this.#index.appends.removeReader(this);
    this.#index.source.partition.unwatch(this.#watcher);
    for (const correlationId of this.#pending.keys()) this.cancel(correlationId);
    this.#changed.resolve();
  }

  /**
   * Waits until at least one query has a result, or returns undefined after `close`. `beforeRead` is awaited
   * before each round of reads. Calls must not overlap.
   */
  async next(
    beforeRead: () => Promise<unknown> | undefined,
  ): Promise<JobEventResult[] | Failure | undefined> {
    const { partition } = this.#index.source;
    for (;;) {
      await beforeRead();
      if (this.#isClosed) return undefined;
      this.#changed = deferred();
      const round: Round = { results: [], leftBytes: ROUND_BYTES };
      const failed =
        this.#failure ??
        partition.checkLeader(this.#leaderEpoch) ??
        checkLeaderCaughtUp(partition) ??
        (await this.#run(round));
      if (failed !== undefined || round.results.length > 0) return failed ?? round.results;
      if (this.#ready.size === 0) await this.#changed.promise;
    }
  }

  /**
   * Returns the offset at which the client must restart if the log has diverged from what it has read, and
   * otherwise undefined. After a restore or an unclean election, new events can reuse offsets (KIP-320).
   */
  #findDivergence({ fromOffset = 0, lastEpoch }: JobEventQuery): number | undefined {
    const { log } = this.#index.source.partition;
    if (lastEpoch === undefined || fromOffset <= log.logStartOffset) return undefined;
    if (fromOffset <= log.nextOffset && log.epochAt((fromOffset - 1) as Offset) === lastEpoch)
      return undefined;
    const end = log.endOffsetForEpoch(lastEpoch);
    return end?.epoch === lastEpoch && end.endOffset < fromOffset ? end.endOffset : log.logStartOffset;
  }

  readonly #onChange = (): void => {
    for (const query of this.#parked) this.#ready.add(query);
    this.#parked.clear();
    this.#changed.resolve();
  };

  /**
   * Wakes the queries when the high watermark advances. If only internal state records were committed, which
   * match no query, waiting queries just skip over them.
   */
  readonly #onCommit = (): void => {
    const [from, to] = [this.#stableOffset, this.#index.source.partition.lastStableOffset];
    this.#stableOffset = to;
    let mayAnswer = !this.#index.appends.hasOnlyStates(from, to);
    for (const query of this.#parked) {
      mayAnswer ||= query.mode !== 'wait' || query.from !== from;
      if (!mayAnswer) query.from = to;
    }
    if (mayAnswer) this.#onChange();
  };

  readonly #watcher = { onHighWatermark: this.#onCommit, onInvalidated: this.#onChange };

  #wake(query: Pending): void {
    query.stopListening?.();
    query.stopListening = undefined;
    this.#ready.add(query);
    this.#changed.resolve();
  }

  async #run(round: Round): Promise<Failure | undefined> {
    const index = this.#index;
    const { partition, clock } = index.source;
    const stableOffset = partition.lastStableOffset;
    const needsIndex =
      this.#pending.size > this.#ready.size + this.#parked.size ||
      [...this.#ready].some(({ id }) => id !== undefined);
    const unindexed = needsIndex ? await index.update() : undefined;
    if (unindexed !== undefined) return unindexed;
    const [ofJobs, ofQueue]: [Pending[], Pending[]] = [[], []];
    for (const query of this.#ready) {
      if (ofJobs.length + ofQueue.length + round.results.length === ROUND_QUERIES) break;
      if (query.woken !== undefined) {
        query.from += 1;
        this.#respond(round, query, [query.woken], false);
        continue;
      }
      const { logStartOffset, nextOffset } = partition.log;
      if (query.from < logStartOffset || query.from > nextOffset) {
        query.from = logStartOffset;
        query.hasGap = true;
      }
      if (query.stableFrom > stableOffset) this.#park(query, stableOffset);
      else if (query.id === undefined) ofQueue.push(query);
      else if (index.covers(query.from)) ofJobs.push(query);
      else this.#awaitEarlier(query);
    }
    let failed = ofJobs.length === 0 ? undefined : await this.#readJobs(round, ofJobs, ROUND_BYTES);
    const deadlineMs = clock.monotonicMs() + ROUND_MS;
    for (const query of ofQueue) {
      if (failed !== undefined || round.leftBytes <= 0 || clock.monotonicMs() > deadlineMs) break;
      failed = await (query.mode === 'activity'
        ? this.#readActivity(round, query)
        : this.#readQueue(round, query, deadlineMs));
    }
    return failed;
  }

  async #readActivity(round: Round, query: Pending): Promise<Failure | undefined> {
    const minutes = await this.#index.activity.read();
    if (isFailure(minutes)) return minutes;
    this.#respond(round, query, [], true, minutes);
    return undefined;
  }

  async #readQueue(round: Round, query: Pending, deadlineMs: number): Promise<Failure | undefined> {
    const { source } = this.#index;
    const { from, maxCount, types } = query;
    const to = Math.max(from, maxCount === 0 ? 0 : source.partition.lastStableOffset);
    const limits = { maxCount: Math.max(1, maxCount), maxBytes: round.leftBytes, deadlineMs };
    const range = { selection: COMMITTED_RECORDS, from, to };
    const read = await readJobEvents(source, range, (_, type) => types.includes(type), limits);
    if (isFailure(read)) return read;
    query.hasGap ||= from < source.partition.log.logStartOffset;
    query.from = read.nextOffset;
    if (read.events.length > 0 || query.mode !== 'wait' || query.hasGap)
      this.#respond(round, query, read.events, query.from >= to);
    else this.#park(query, query.from);
    return undefined;
  }

  async #readJobs(round: Round, queries: readonly Pending[], maxBytes: number): Promise<Failure | undefined> {
    const { source, endOffset } = this.#index;
    const plans = queries.map((query) => ({ query, offsets: this.#wantedOffsets(query) }));
    const reading = plans.filter(({ query, offsets }) => {
      if (offsets.length === 0) this.#foundNone(round, query, endOffset);
      return offsets.length > 0;
    });
    if (reading.length === 0) return undefined;
    const wanted = new Set(reading.flatMap(({ offsets }) => offsets));
    const sorted = [...wanted].sort((one, other) => one - other);
    const range = rangeOfOffsets(COMMITTED_RECORDS, sorted);
    const limits = { maxCount: Infinity, maxBytes };
    const read = await readJobEvents(source, range, (offset) => wanted.has(offset), limits);
    if (isFailure(read)) return read;
    const byOffset = new Map(read.events.map((stored) => [stored.offset, stored]));
    let hasProgress = false;
    for (const { query, offsets } of reading) {
      const known = offsets.filter((offset) => offset < read.nextOffset);
      if (round.leftBytes <= 0 || known.length < (query.mode === 'last' ? offsets.length : 1)) continue;
      hasProgress = true;
      const isOwn = (offset: number): boolean => byOffset.get(offset)?.id === query.id;
      const events = known.filter(isOwn).map((offset) => byOffset.get(offset)!);
      if (query.mode !== 'last') {
        query.from = known.at(-1)! + 1;
        if (events.length > 0) this.#respond(round, query, events, false);
      } else if (events.length === known.length) {
        query.from = endOffset;
        this.#respond(round, query, events, true);
      } else for (const offset of known) if (!isOwn(offset)) (query.falsePositives ??= new Set()).add(offset);
    }
    // If no query fit into the byte limit, run the first one without a limit. A result in the mode `last`
    // cannot be split, and `maxCount` still bounds its size.
    return hasProgress || maxBytes === Infinity
      ? undefined
      : this.#readJobs(round, [reading[0]!.query], Infinity);
  }

  /** Returns the offsets of the events to read for a query about one job, in ascending order. */
  #wantedOffsets({ id, from, types, mode, maxCount, falsePositives }: Pending): number[] {
    const found = this.#index
      .find(id!, from)
      .filter(({ offset, type }) => types.includes(type) && falsePositives?.has(offset) !== true);
    const counts = new Map<JobEventType, number>();
    const isAmongLast = ({ type }: { readonly type: JobEventType }): boolean => {
      const count = counts.get(type) ?? 0;
      counts.set(type, count + 1);
      return count < (REPEATED_TYPES.includes(type) ? maxCount : 1);
    };
    const chosen = mode === 'last' ? found.filter(isAmongLast) : found.slice(-maxCount);
    return chosen.map(({ offset }) => offset).reverse();
  }

  /**
   * Handles a query without matching events, by responding or by listening for the job's next event. Call it
   * synchronously after the index lookup, or an event in between would be missed.
   */
  #foundNone(round: Round, query: Pending, endOffset: number): void {
    query.from = Math.max(query.from, endOffset);
    if (query.mode !== 'wait' || query.hasGap) this.#respond(round, query, [], true);
    else if (this.#ready.delete(query)) {
      query.stopListening = this.#index.listen(query.id!, ({ offset, type }, value) => {
        if (!query.types.includes(type) || offset < query.from) return;
        // Move the query to this event. Retention may have deleted its old position during the wait, which
        // would be reported as a gap although nothing was missed.
        query.from = offset;
        const isKept = query.maxCount === 1 && value.length <= MAX_WOKEN_BYTES;
        const stored = isKept ? toStoredEvent(offset, query.id!, value) : undefined;
        query.woken = isFailure(stored) ? undefined : stored;
        this.#wake(query);
      });
    }
  }

  #respond(
    round: Round,
    query: Pending,
    events: readonly StoredJobEvent[],
    isAtEnd: boolean,
    minutes?: readonly MinuteOfJobs[],
  ): void {
    // The query may have been cancelled while the log was being read.
    if (!this.#ready.has(query)) return;
    const { correlationId, from: nextOffset, hasGap } = query;
    this.cancel(correlationId);
    round.results.push({ correlationId, events, nextOffset, hasGap, isAtEnd, minutes });
    for (const { sizeBytes } of events) round.leftBytes -= sizeBytes;
  }

  /**
   * Suspends the query until the log or the index changes, unless the log has already grown beyond
   * `seenOffset`.
   */
  #park(query: Pending, seenOffset: number): void {
    const hasGrown = this.#index.source.partition.lastStableOffset > seenOffset;
    if (!hasGrown && this.#ready.delete(query)) this.#parked.add(query);
  }

  #awaitEarlier(query: Pending): void {
    this.#park(query, Infinity);
    if (this.#isLoading) return;
    this.#isLoading = true;
    void this.#index.loadEarlier().then((failed) => {
      this.#isLoading = false;
      this.#failure ??= failed;
      this.#onChange();
    });
  }
}
