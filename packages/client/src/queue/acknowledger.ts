// Sends acknowledgements to the leaders of the partitions.
//
// There are two lanes: one for lock renewals and one for everything else, because a quota can hold back
// results for longer than a lock lasts. Each lane has at most one request in flight per broker, batches the
// acknowledgements made meanwhile, and keeps the order of a record's acknowledgements.
//
// Every acknowledgement settles. Retries end when the lock expires, or `MAX_LATE_MS` later for records with
// `outlivesLock`.
import { RetryTimers } from '@tidemark/async';
import { DeadlineTimer, partitionName, TidemarkError, type Clock } from '@tidemark/core';
import { errorFromDetail } from '@tidemark/grpc';
import type { ShareAcknowledgement, ShareAcknowledgeTypeOutput } from '@tidemark/messages';
import { SLOW_RESPONSE_MS } from '../connection/connections.ts';
import type { Leader } from '../metadata/cluster-info.ts';
import type { ClusterMetadata } from '../metadata/cluster-metadata.ts';
import type { DeletedTopics } from '../metadata/deleted-topics.ts';
import { isStaleMetadataError } from '../metadata/stale-metadata.ts';
import type { TransactionalProducer } from '../producer/producer-identity.ts';
import type { QueueSettings } from '../settings/queue-settings.ts';
import type { JobReport } from './job-reporter.ts';
import { formatLockedRecords, type LockedRecords } from './locked-records.ts';
import { ResultThrottle } from './result-throttle.ts';
import type { ShareCalls } from './share-calls.ts';

export type AcknowledgeType = 'accept' | 'fail' | 'release' | 'reject' | 'renew' | 'start' | 'report' | 'gap';

/** Data that an acknowledgement carries for the queue's event log. */
export interface JobContent extends JobReport {
  /** The handler's result, encoded as JSON. */
  readonly result?: Uint8Array | undefined;
  readonly stack?: string | undefined;
  /** The IDs of the jobs in the same transaction that may take over this job's ID. */
  readonly successorIds?: string[] | undefined;
}

export interface ResultDetails {
  readonly content?: JobContent | undefined;
  /**
   * Says that no caller waits for the response, so the broker may delay its write briefly to batch it with
   * others.
   */
  readonly mayLinger?: boolean | undefined;
  readonly retryDelayMs?: number | undefined;
  /** A renewed lock lasts this long instead of the usual time. */
  readonly lockMs?: number | undefined;
  readonly reason?: string | undefined;
  /**
   * With a renewal, tells the leader that the job has succeeded and only waits for its result to be stored.
   */
  readonly hasSucceeded?: boolean | undefined;
}

export interface AcknowledgerOptions {
  readonly settings: QueueSettings;
  readonly clock: Clock;
  readonly random: () => number;
  readonly calls: ShareCalls;
  readonly metadata: ClusterMetadata;
  readonly deletedTopics: Pick<DeletedTopics, 'has'>;
  /** Called if a release may not have been stored. */
  readonly onReleaseLost?: (records: LockedRecords) => void;
}

interface Acknowledgement {
  readonly records: LockedRecords;
  readonly type: AcknowledgeType;
  readonly details: ResultDetails;
  /** Resolves the caller's promise: without an error if the broker has stored the acknowledgement. */
  readonly settle: (error?: TidemarkError) => void;
}

interface Lane {
  /** Map from partition to its unsent acknowledgements, in order. */
  readonly waiting: Map<string, Acknowledgement[]>;
  /** Brokers with a request in flight. */
  readonly busy: Set<number>;
  readonly retries: RetryTimers<number>;
}

/**
 * Errors that a single bad acknowledgement can cause. The broker then rejects all acknowledgements for the
 * partition, so they are retried in halves.
 */
const ERRORS_TO_BISECT: ReadonlySet<string> = new Set(['INVALID_RECORD_STATE', 'INVALID_REQUEST']);
/**
 * Errors after which the broker may or may not have stored the acknowledgement. A release is not retried
 * then:
 * 1. The broker stores the release, but its response is lost.
 * 2. This consumer fetches the record again, with the same delivery count.
 * 3. A retried release would unlock the record while its handler runs.
 *
 * If the release was not stored, the record becomes available when its lock expires, at the latest.
 */
const UNKNOWN_OUTCOME: ReadonlySet<string> = new Set(['REQUEST_TIMED_OUT', 'NETWORK_EXCEPTION']);
/**
 * The maximum length of a failure reason in UTF-16 code units. At up to 3 bytes each, it fits the broker's
 * limit of 4,096 bytes.
 */
export const MAX_REASON = 1_000;
/** The maximum number of acknowledgements for one partition in a request. */
const MAX_PER_REQUEST = 10_000;
/**
 * Soft limit on the total size of results, stack traces, progress and logs in a request. The last
 * acknowledgement can exceed it.
 */
const MAX_CONTENT_BYTES = 256 * 1024;
/** How long after its lock has expired an acknowledgement with `outlivesLock` is still retried. */
const MAX_LATE_MS = 10 * 60_000;

const wireType = (type: AcknowledgeType): ShareAcknowledgeTypeOutput =>
  `SHARE_ACKNOWLEDGE_TYPE_${type.toUpperCase() as Uppercase<AcknowledgeType>}`;

export class Acknowledger {
  readonly #options: AcknowledgerOptions;
  readonly #renewals: Lane;
  readonly #results: Lane;
  readonly #throttle: ResultThrottle;
  readonly #idleListeners = new Set<() => void>();
  #isClosed = false;
  /** Triggers another flush when a missing leader may be known, or when the wait for a quota has ended. */
  readonly #retryTimer: DeadlineTimer;
  #isScheduled = false;
  readonly #open = new Set<Acknowledgement>();

  constructor(options: AcknowledgerOptions) {
    this.#options = options;
    this.#throttle = new ResultThrottle(options.clock);
    const policy = { ...options.settings.retryBackoff, random: options.random };
    const newLane = (): Lane => ({
      waiting: new Map(),
      busy: new Set(),
      retries: new RetryTimers(options.clock, policy, () => this.#flush()),
    });
    this.#results = newLane();
    this.#renewals = newLane();
    this.#retryTimer = new DeadlineTimer(options.clock, () => this.#flush());
  }

  /**
   * Resolves with undefined when the broker has stored the acknowledgement, otherwise with the reason why it
   * had no effect. Never rejects.
   */
  send(
    records: LockedRecords,
    type: AcknowledgeType,
    details: ResultDetails = {},
  ): Promise<TidemarkError | undefined> {
    if (type !== 'renew' && type !== 'start' && type !== 'report') records.hasResult = true;
    return new Promise((resolve) => {
      const settle = (error?: TidemarkError): void => {
        this.#open.delete(acknowledgement);
        resolve(error);
        if (this.#open.size === 0) for (const listener of [...this.#idleListeners]) listener();
      };
      const acknowledgement = { records, type, details, settle };
      this.#open.add(acknowledgement);
      this.#waitingFor(acknowledgement).push(acknowledgement);
      this.#schedule();
    });
  }

  /**
   * Accepts a job inside an open transaction. The transaction may be committed once this resolves.
   *
   * The request is not batched, so that a failure of the transaction affects only this job. It is not retried
   * either, because the open transaction blocks readers meanwhile.
   */
  async complete(
    records: LockedRecords,
    content: JobContent,
    transaction: TransactionalProducer,
  ): Promise<void> {
    const { calls, metadata, settings } = this.#options;
    const { topic, topicId, partition, memberId, firstOffset, lastOffset, deliveryCount, recordEpoch } =
      records;
    const acknowledgements = [
      {
        firstOffset,
        lastOffset,
        types: [wireType('accept')],
        deliveryCount,
        recordEpoch,
        ...wireContent(content),
      },
    ];
    const request = {
      groupId: settings.groupId,
      memberId,
      partitions: [{ topic, topicId, partition, acknowledgements }],
      transaction,
    };
    try {
      const late = this.#whyTooLate(records);
      if (late !== undefined)
        throw new TidemarkError('INVALID_RECORD_STATE', `${formatLockedRecords(records)}: ${late}`);
      const leader = metadata.leader(topic, partition);
      if (leader === undefined)
        throw new TidemarkError('LEADER_NOT_AVAILABLE', `${partitionName(topic, partition)} has no leader`);
      const response = await calls.acknowledge(leader.address, request, settings.requestTimeoutMs);
      this.#throttle.update(leader.id, response.throttleMs, content.result !== undefined);
      const error = errorFromDetail(response.error) ?? errorFromDetail(response.results[0]?.error);
      if (error !== undefined) throw error;
    } catch (error) {
      if (error instanceof TidemarkError && isStaleMetadataError(error.error)) metadata.refreshSoon();
      throw error;
    }
  }

  /** Returns the error if the leader of these records accepts no result at the moment, because of a quota. */
  throttledBy({ topic, partition }: LockedRecords): TidemarkError | undefined {
    const leader = this.#options.metadata.leader(topic, partition);
    return leader && this.#throttle.current(leader.id)?.error;
  }

  /** The records whose acknowledgements are not settled. */
  get unsettled(): readonly LockedRecords[] {
    return [...this.#open].map(({ records }) => records);
  }

  get isIdle(): boolean {
    return this.#open.size === 0;
  }

  /** Resolves when all acknowledgements are settled, or after `timeoutMs`. */
  idle(timeoutMs: number): Promise<void> {
    if (this.#open.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#idleListeners.delete(end);
        resolve();
      };
      const timer = this.#options.clock.setTimer(timeoutMs, end);
      this.#idleListeners.add(end);
    });
  }

  /**
   * Tells these brokers that the member is leaving, so that other members get its records at once instead of
   * when the locks expire.
   */
  async leave(memberId: string, addresses: Iterable<string>, timeoutMs: number): Promise<void> {
    const { calls, settings } = this.#options;
    const request = { groupId: settings.groupId, memberId, leaving: true };
    // Use a short timeout, so that an unresponsive broker does not delay the application's shutdown.
    const limitMs = Math.max(1, Math.min(timeoutMs, SLOW_RESPONSE_MS));
    await Promise.allSettled([...addresses].map((address) => calls.acknowledge(address, request, limitMs)));
  }

  /** Fails all acknowledgements that are not stored yet. Call it after the connections are closed. */
  close(): void {
    this.#isClosed = true;
    for (const { retries } of [this.#results, this.#renewals]) retries.close();
    this.#flush();
    this.#retryTimer.cancel();
  }

  #waitingFor({ records, type, details }: Acknowledgement): Acknowledgement[] {
    // A renewal with `lockMs` is the last acknowledgement of a suspended job. It uses the results lane so
    // that it cannot overtake the job's `start`.
    const lane = type === 'renew' && details.lockMs === undefined ? this.#renewals : this.#results;
    const name = partitionName(records.topicId, records.partition);
    let waiting = lane.waiting.get(name);
    if (waiting === undefined) lane.waiting.set(name, (waiting = []));
    return waiting;
  }

  /** Schedules a flush in a microtask, so that acknowledgements made in the same task share a request. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#renewals.waiting.size > 0) this.#flushLane(this.#renewals);
    if (this.#results.waiting.size > 0) this.#flushLane(this.#results);
  }

  #flushLane(lane: Lane): void {
    const byLeader = new Map<
      number,
      { readonly leader: Leader; readonly parts: Acknowledgement[][]; bytes: number }
    >();
    for (const [name, waiting] of [...lane.waiting]) {
      const leader = this.#leaderOf(waiting[0]!.records);
      if (leader !== undefined && (lane.busy.has(leader.id) || lane.retries.isWaiting(leader.id))) continue;
      const valid = waiting.filter((each) => !this.#isLate(each));
      const earlier = leader && byLeader.get(leader.id);
      const first = earlier?.parts[0]?.[0] ?? valid[0];
      const throttle = leader && this.#throttle.current(leader.id);
      if (throttle !== undefined) this.#retryTimer.setAt(throttle.untilMs);
      const { part, rest, bytes } =
        leader === undefined
          ? { part: [], rest: valid, bytes: 0 }
          : nextPart(valid, first?.records.memberId, earlier?.bytes ?? 0, throttle?.error);
      // For fairness, deleting and reinserting moves a partition that was just served to the end of the map.
      if (part.length > 0 || rest.length === 0) lane.waiting.delete(name);
      if (rest.length > 0) lane.waiting.set(name, rest);
      if (leader === undefined || part.length === 0) continue;
      const led = earlier ?? { leader, parts: [], bytes };
      led.bytes = bytes;
      led.parts.push(part);
      byLeader.set(leader.id, led);
    }
    for (const { leader, parts } of byLeader.values()) void this.#sendTo(lane, leader, parts);
  }

  /** Fails the acknowledgement and returns true if it can no longer have an effect. */
  #isLate({ records, settle }: Acknowledgement): boolean {
    const why = this.#whyTooLate(records);
    if (why === undefined) return false;
    const text = `${formatLockedRecords(records)}: the acknowledgement had no effect: ${why}`;
    settle(new TidemarkError('INVALID_RECORD_STATE', text));
    return true;
  }

  #whyTooLate(records: LockedRecords): string | undefined {
    if (records.isSettled === true) return 'the attempt has ended';
    return (
      this.#lateness(records) ??
      (this.#options.deletedTopics.has(records) ? 'the topic was deleted' : undefined)
    );
  }

  #lateness({ topic, topicId, lockedUntilMs, outlivesLock = false }: LockedRecords): string | undefined {
    const { clock, metadata } = this.#options;
    if (this.#isClosed) return 'the consumer is closed';
    const lateMs = clock.monotonicMs() - lockedUntilMs;
    if (lateMs < 0) return undefined;
    const mayCount =
      outlivesLock && lateMs < MAX_LATE_MS && (metadata.topic(topic)?.id ?? topicId) === topicId;
    return mayCount ? undefined : `the lock expired ${Math.ceil(lateMs)} ms ago`;
  }

  #leaderOf({ topic, partition }: LockedRecords): Leader | undefined {
    const { metadata, clock, settings } = this.#options;
    const leader = metadata.leader(topic, partition);
    if (leader !== undefined) return leader;
    metadata.refreshSoon();
    this.#retryTimer.setAt(clock.monotonicMs() + settings.retryBackoff.firstMs);
    return undefined;
  }

  async #sendTo(lane: Lane, leader: Leader, parts: readonly Acknowledgement[][]): Promise<void> {
    lane.busy.add(leader.id);
    if (await this.#request(leader, parts)) lane.retries.reset(leader.id);
    else lane.retries.backOff(leader.id);
    lane.busy.delete(leader.id);
    this.#flush();
  }

  /**
   * Sends one request. Each part holds the acknowledgements for one partition, and all belong to the same
   * member. Returns false if some must be retried.
   */
  async #request(leader: Leader, parts: readonly Acknowledgement[][]): Promise<boolean> {
    const { settings, calls } = this.#options;
    const { groupId, requestTimeoutMs: timeoutMs } = settings;
    const partitions = parts.map((part) => {
      const { topic, topicId, partition } = part[0]!.records;
      return { topic, topicId, partition, acknowledgements: toWireRanges(part) };
    });
    const mayLinger = parts.every((part) => part.every(({ details }) => details.mayLinger === true));
    const request = { groupId, memberId: parts[0]![0]!.records.memberId, partitions, mayLinger };
    let isDone = true;
    try {
      const sentMs = this.#options.clock.monotonicMs();
      const response = await calls.acknowledge(leader.address, request, timeoutMs);
      const { throttleMs } = response;
      this.#throttle.update(
        leader.id,
        throttleMs,
        throttleMs > 0 && parts.some((part) => part.some(hasContent)),
      );
      const error = errorFromDetail(response.error);
      if (error !== undefined) throw error;
      for (const [at, part] of parts.entries()) {
        const error = errorFromDetail(response.results[at]?.error);
        if (error === undefined) this.#stored(part, sentMs, response.lockDurationMs);
        else if (part.length > 1 && ERRORS_TO_BISECT.has(error.error))
          isDone = (await this.#requestHalves(leader, part)) && isDone;
        else isDone = this.#onRejected(part, error) && isDone;
      }
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      for (const part of parts) isDone = this.#onRejected(part, error) && isDone;
    }
    return isDone;
  }

  /**
   * Bisects a rejected part, so that only the invalid acknowledgement fails. Returns false if some
   * acknowledgements must be retried.
   */
  async #requestHalves(leader: Leader, part: readonly Acknowledgement[]): Promise<boolean> {
    const middle = part.length >> 1;
    let isDone = true;
    for (const half of [part.slice(0, middle), part.slice(middle)]) {
      const valid = half.filter((each) => !this.#isLate(each));
      if (valid.length > 0) isDone = (await this.#request(leader, [valid])) && isDone;
    }
    return isDone;
  }

  /** Settles acknowledgements that the broker has stored. `lockMs` is the duration of the renewed locks. */
  #stored(part: readonly Acknowledgement[], sentMs: number, lockMs: number): void {
    for (const { type, records, settle } of part) {
      if (type === 'renew') {
        records.lockMs = lockMs;
        records.lockedUntilMs = sentMs + lockMs;
      } else if (type === 'start') records.isStarted = true;
      settle();
    }
  }

  /**
   * Requeues the acknowledgements that can be retried after `error`, and fails the rest. Returns false if any
   * was requeued.
   */
  #onRejected(part: readonly Acknowledgement[], error: TidemarkError): boolean {
    if (isStaleMetadataError(error.error)) this.#options.metadata.refreshSoon();
    const repeated: Acknowledgement[] = [];
    for (const each of part) {
      const { records, settle } = each;
      if (canRepeat(each, error)) repeated.push(each);
      else {
        const text = `${formatLockedRecords(records)}: ${error.detail}`;
        settle(new TidemarkError(error.error, text, { cause: error }));
        if (each.type === 'release' && error.retriable) this.#options.onReleaseLost?.(records);
      }
    }
    if (repeated.length > 0) this.#waitingFor(repeated[0]!).unshift(...repeated);
    return repeated.length === 0;
  }
}

function canRepeat({ type, records }: Acknowledgement, error: TidemarkError): boolean {
  if (type === 'release' && UNKNOWN_OUTCOME.has(error.error)) return false;
  // Do not retry a renewal once the job has a result. The result may reach the leader first, and a renewal
  // after a release could lock the record again.
  if (type === 'renew' && records.hasResult === true) return false;
  return error.retriable;
}

/**
 * Splits a partition's waiting acknowledgements into the `part` for this request and the `rest`. A request
 * belongs to one member, and may contain each record only once.
 */
function nextPart(
  waiting: readonly Acknowledgement[],
  memberId: string | undefined,
  earlierBytes: number,
  throttledBy: TidemarkError | undefined,
): {
  /** The total size of the results and reports in the request, including this part. */
  readonly bytes: number;
  readonly part: Acknowledgement[];
  readonly rest: Acknowledgement[];
} {
  const part: Acknowledgement[] = [];
  const rest: Acknowledgement[] = [];
  const seen = new Set<number>();
  let bytes = earlierBytes;
  for (const each of waiting) {
    const { firstOffset } = each.records;
    const isFull = part.length === MAX_PER_REQUEST || bytes >= MAX_CONTENT_BYTES;
    const isThrottled = throttledBy !== undefined && hasContent(each);
    if (isThrottled) each.records.blockedBy = throttledBy;
    if (seen.has(firstOffset) || isThrottled || isFull || each.records.memberId !== memberId) rest.push(each);
    else {
      part.push(each);
      if (each.details.content !== undefined) bytes += contentBytes(each.details.content);
    }
    seen.add(firstOffset);
  }
  return { part, rest, bytes };
}

/** Joins acknowledgements of the same type for successive records. */
function toWireRanges(part: readonly Acknowledgement[]): ShareAcknowledgement[] {
  const sorted = [...part].sort((one, other) => one.records.firstOffset - other.records.firstOffset);
  const ranges: (ShareAcknowledgement & { lastOffset: number })[] = [];
  let previous: Acknowledgement | undefined;
  for (const each of sorted) {
    const { records, type, details } = each;
    const { retryDelayMs, lockMs, reason = '' } = details;
    const { firstOffset, lastOffset, deliveryCount, recordEpoch } = records;
    const range = ranges.at(-1);
    const isSame =
      previous?.type === type &&
      (previous.details.content ?? details.content) === undefined &&
      previous.details.retryDelayMs === retryDelayMs &&
      previous.details.lockMs === lockMs &&
      previous.details.hasSucceeded === details.hasSucceeded &&
      (previous.details.reason ?? '') === reason &&
      previous.records.recordEpoch === recordEpoch &&
      previous.records.deliveryCount === deliveryCount;
    if (isSame && range!.lastOffset === firstOffset - 1) range!.lastOffset = lastOffset;
    else {
      const delay = retryDelayMs === undefined ? {} : { retryDelayMs };
      ranges.push({
        firstOffset,
        lastOffset,
        types: [wireType(type)],
        deliveryCount,
        recordEpoch,
        reason,
        hasSucceeded: details.hasSucceeded === true,
        ...delay,
        ...(lockMs !== undefined && { lockDurationMs: lockMs }),
        ...(details.content && wireContent(details.content)),
      });
    }
    previous = each;
  }
  return ranges;
}

const contentBytes = ({ result, stack, progress, logs = [] }: JobContent): number =>
  logs.reduce(
    (sum, line) => sum + line.length,
    (result?.length ?? 0) + (stack?.length ?? 0) + (progress?.length ?? 0),
  );

const hasContent = ({ details }: Acknowledgement): boolean =>
  details.content !== undefined && contentBytes(details.content) > 0;

const wireContent = ({ result, stack, progress, logs, successorIds }: JobContent): ShareAcknowledgement => ({
  ...(result && { result }),
  ...(stack !== undefined && { stack }),
  ...(progress && { progress }),
  ...(logs && { logs: [...logs] }),
  ...(successorIds && { successorIds }),
});
