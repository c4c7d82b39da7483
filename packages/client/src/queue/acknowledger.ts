// Sends acknowledgements to the leaders of the partitions. Only one request per broker is in flight; acknowledgements that are made meanwhile are
// sent together.
//
// Contract: the acknowledgements of a record are sent in their order. Each one settles, at the latest when its lock expires (with `outlivesLock`,
// `MAX_LATE_MS` later) or the response to its last request is due.
import { Backoff, retryOnThrow, sleep } from '@tidemark/async';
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
import type { ShareCalls } from './share-calls.ts';

export type AcknowledgeType = 'accept' | 'fail' | 'release' | 'reject' | 'renew' | 'start' | 'report' | 'gap';

/** What a queue keeps in its event log. */
export interface JobContent extends JobReport {
  /** JSON. */
  readonly result?: Uint8Array | undefined;
  readonly stack?: string | undefined;
}

export interface ResultDetails {
  readonly content?: JobContent | undefined;
  /** Nothing waits for the response. See `ShareAcknowledgeRequest`. */
  readonly mayLinger?: boolean | undefined;
  readonly retryDelayMs?: number | undefined;
  /** A renewed lock lasts this long instead of the usual time. */
  readonly lockMs?: number | undefined;
  readonly reason?: string | undefined;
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
  /** Called without an error when the broker has stored it. */
  readonly settle: (error?: TidemarkError) => void;
}

/** One of the records may have spoiled the request for the others. */
const SPOILED: ReadonlySet<string> = new Set(['INVALID_RECORD_STATE', 'INVALID_REQUEST']);
/**
 * The broker may have stored the acknowledgement. A release is not repeated then: this consumer may have received the record again, with the same
 * delivery count. Others get the record when its lock expires, at the latest.
 */
const UNKNOWN_OUTCOME: ReadonlySet<string> = new Set(['REQUEST_TIMED_OUT', 'NETWORK_EXCEPTION']);
/** Limits the size of a request. */
const MAX_PER_REQUEST = 10_000;
/** Limits the results and reports of a request. One can exceed it. */
const MAX_CONTENT_BYTES = 256 * 1024;
/** A broker has aborted the transaction by then, in ms. */
const COMPLETE_MS = 10_000;
/** How long after the end of its lock an acknowledgement waits for a broker, in ms. */
const MAX_LATE_MS = 10 * 60_000;

const wireType = (type: AcknowledgeType): ShareAcknowledgeTypeOutput =>
  `SHARE_ACKNOWLEDGE_TYPE_${type.toUpperCase() as Uppercase<AcknowledgeType>}`;

export class Acknowledger {
  readonly #options: AcknowledgerOptions;
  /** What is not sent yet, by partition. */
  readonly #waiting = new Map<string, Acknowledgement[]>();
  /** Brokers with a request in flight, or with a backoff after an error. */
  readonly #busy = new Set<number>();
  /** By ID, for the brokers whose last request failed. */
  readonly #backoffs = new Map<number, Backoff>();
  readonly #idleListeners = new Set<() => void>();
  readonly #closing = new AbortController();
  /** Looks for missing leaders again. */
  readonly #retryTimer: DeadlineTimer;
  #isScheduled = false;
  readonly #open = new Set<Acknowledgement>();

  constructor(options: AcknowledgerOptions) {
    this.#options = options;
    this.#retryTimer = new DeadlineTimer(options.clock, () => this.#flush());
  }

  /** Resolves with undefined when the broker has stored the acknowledgement, otherwise with the reason why it had no effect. Never rejects. */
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
      this.#waitingFor(records).push(acknowledgement);
      this.#schedule();
    });
  }

  /**
   * Completes a job in an open transaction, which may be committed when this resolves. It has a request of its own, because only this job must fail
   * with the transaction.
   */
  complete(records: LockedRecords, content: JobContent, transaction: TransactionalProducer): Promise<void> {
    const { calls, clock, metadata, random, settings } = this.#options;
    const { topic, topicId, partition, memberId, firstOffset, lastOffset, deliveryCount } = records;
    const acknowledgements = [
      { firstOffset, lastOffset, types: [wireType('accept')], deliveryCount, ...wireContent(content) },
    ];
    const request = {
      groupId: settings.groupId,
      memberId,
      partitions: [{ topic, topicId, partition, acknowledgements }],
      transaction,
    };
    const isRetriable = (error: unknown): boolean => {
      if (error instanceof TidemarkError && isStaleMetadataError(error.error)) metadata.refreshSoon();
      return error instanceof TidemarkError && error.retriable;
    };
    const policy = {
      ...settings.retryBackoff,
      random,
      isRetriable,
      timeoutMs: COMPLETE_MS,
      signal: this.#closing.signal,
    };
    return retryOnThrow(clock, policy, async () => {
      const late = this.#whyTooLate(records);
      if (late !== undefined)
        throw new TidemarkError('INVALID_RECORD_STATE', `${formatLockedRecords(records)}: ${late}`);
      const leader = metadata.leader(topic, partition);
      if (leader === undefined)
        throw new TidemarkError('LEADER_NOT_AVAILABLE', `${partitionName(topic, partition)} has no leader`);
      const response = await calls.acknowledge(leader.address, request, settings.requestTimeoutMs);
      const error = errorFromDetail(response.error) ?? errorFromDetail(response.results[0]?.error);
      if (error !== undefined) throw error;
    });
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

  /** Notifies these brokers that the member reads no more, so that others get its records at once instead of when their locks expire. */
  async leave(memberId: string, addresses: Iterable<string>, timeoutMs: number): Promise<void> {
    const { calls, settings } = this.#options;
    const request = { groupId: settings.groupId, memberId, leaving: true };
    // A broker that does not respond would only delay the end of the application.
    const limitMs = Math.max(1, Math.min(timeoutMs, SLOW_RESPONSE_MS));
    await Promise.allSettled([...addresses].map((address) => calls.acknowledge(address, request, limitMs)));
  }

  /** Abandons what is not stored yet. Call it after the connections are closed. */
  close(): void {
    this.#closing.abort();
    this.#flush();
    this.#retryTimer.cancel();
  }

  #waitingFor({ topicId, partition }: LockedRecords): Acknowledgement[] {
    const name = partitionName(topicId, partition);
    let waiting = this.#waiting.get(name);
    if (waiting === undefined) this.#waiting.set(name, (waiting = []));
    return waiting;
  }

  /** At the end of the current task, so that acknowledgements made in it are sent together. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    const byLeader = new Map<
      number,
      { readonly leader: Leader; readonly parts: Acknowledgement[][]; bytes: number }
    >();
    for (const [name, waiting] of [...this.#waiting]) {
      const leader = this.#leaderOf(waiting[0]!.records);
      if (leader !== undefined && this.#busy.has(leader.id)) continue;
      const valid = waiting.filter((each) => !this.#isLate(each));
      const earlier = leader && byLeader.get(leader.id);
      const first = earlier?.parts[0]?.[0] ?? valid[0];
      const { part, rest, bytes } =
        leader === undefined
          ? { part: [], rest: valid, bytes: 0 }
          : nextPart(valid, first?.records.memberId, earlier?.bytes ?? 0);
      // A partition that has had its turn comes last in the next request.
      if (part.length > 0 || rest.length === 0) this.#waiting.delete(name);
      if (rest.length > 0) this.#waiting.set(name, rest);
      if (leader === undefined || part.length === 0) continue;
      const led = earlier ?? { leader, parts: [], bytes };
      led.bytes = bytes;
      led.parts.push(part);
      byLeader.set(leader.id, led);
    }
    for (const { leader, parts } of byLeader.values()) void this.#sendTo(leader, parts);
  }

  /** Settles acknowledgements that can have no effect any more. */
  #isLate({ records, settle }: Acknowledgement): boolean {
    const why = this.#whyTooLate(records);
    if (why === undefined) return false;
    const text = `${formatLockedRecords(records)}: the acknowledgement had no effect: ${why}`;
    settle(new TidemarkError('INVALID_RECORD_STATE', text));
    return true;
  }

  #whyTooLate(records: LockedRecords): string | undefined {
    return (
      this.#lateness(records) ??
      (this.#options.deletedTopics.has(records) ? 'the topic was deleted' : undefined)
    );
  }

  #lateness({ topic, topicId, lockedUntilMs, outlivesLock = false }: LockedRecords): string | undefined {
    const { clock, metadata } = this.#options;
    if (this.#closing.signal.aborted) return 'the consumer is closed';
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

  async #sendTo(leader: Leader, parts: readonly Acknowledgement[][]): Promise<void> {
    const { settings, random, clock } = this.#options;
    this.#busy.add(leader.id);
    if (await this.#request(leader, parts)) this.#backoffs.delete(leader.id);
    else {
      const backoff = this.#backoffs.get(leader.id) ?? new Backoff(settings.retryBackoff, random);
      this.#backoffs.set(leader.id, backoff);
      await sleep(clock, backoff.next(), this.#closing.signal).catch(() => undefined);
    }
    this.#busy.delete(leader.id);
    this.#flush();
  }

  /** Each part contains acknowledgements for one partition, and all are of the same member. Returns false if something must be sent again. */
  async #request(leader: Leader, parts: readonly Acknowledgement[][]): Promise<boolean> {
    const { settings, calls } = this.#options;
    const { groupId, requestTimeoutMs: timeoutMs } = settings;
    const partitions = parts.map((part) => {
      const { topic, topicId, partition } = part[0]!.records;
      return { topic, topicId, partition, acknowledgements: rangesOf(part) };
    });
    const mayLinger = parts.every((part) => part.every(({ details }) => details.mayLinger === true));
    const request = { groupId, memberId: parts[0]![0]!.records.memberId, partitions, mayLinger };
    let isDone = true;
    try {
      const sentMs = this.#options.clock.monotonicMs();
      const response = await calls.acknowledge(leader.address, request, timeoutMs);
      const error = errorFromDetail(response.error);
      if (error !== undefined) throw error;
      for (const [at, part] of parts.entries()) {
        const error = errorFromDetail(response.results[at]?.error);
        if (error === undefined) this.#stored(part, sentMs, response.lockDurationMs);
        else if (part.length > 1 && SPOILED.has(error.error)) {
          const half = part.length >> 1;
          const isFirstDone = await this.#request(leader, [part.slice(0, half)]);
          isDone = (await this.#request(leader, [part.slice(half)])) && isFirstDone && isDone;
        } else isDone = this.#onRejected(part, error) && isDone;
      }
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      for (const part of parts) isDone = this.#onRejected(part, error) && isDone;
    }
    return isDone;
  }

  /** `lockMs` applies to renewed locks. */
  #stored(part: readonly Acknowledgement[], sentMs: number, lockMs: number): void {
    for (const { type, records, settle } of part) {
      if (type === 'renew') {
        records.lockMs = lockMs;
        records.lockedUntilMs = sentMs + lockMs;
      } else if (type === 'start') records.isStarted = true;
      settle();
    }
  }

  /** Returns false if the acknowledgements have to be sent again. */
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
    if (repeated.length > 0) this.#waitingFor(repeated[0]!.records).unshift(...repeated);
    return repeated.length === 0;
  }
}

function canRepeat({ type, records }: Acknowledgement, error: TidemarkError): boolean {
  if (type === 'release' && UNKNOWN_OUTCOME.has(error.error)) return false;
  // The result may have reached the next leader already. After a release, a renewal would lock the record again.
  if (type === 'renew' && records.hasResult === true) return false;
  return error.retriable;
}

/** A request is from one member, and can contain each record only once. Further acknowledgements are sent with the next one. */
function nextPart(
  waiting: readonly Acknowledgement[],
  memberId: string | undefined,
  earlierBytes: number,
): {
  /** The results and reports of the request so far. */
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
    if (seen.has(firstOffset) || isFull || each.records.memberId !== memberId) rest.push(each);
    else {
      part.push(each);
      if (each.details.content !== undefined) bytes += contentBytes(each.details.content);
    }
    seen.add(firstOffset);
  }
  return { part, rest, bytes };
}

/** Joins acknowledgements of the same type for successive records. */
function rangesOf(part: readonly Acknowledgement[]): ShareAcknowledgement[] {
  const sorted = [...part].sort((one, other) => one.records.firstOffset - other.records.firstOffset);
  const ranges: (ShareAcknowledgement & { lastOffset: number })[] = [];
  let previous: Acknowledgement | undefined;
  for (const each of sorted) {
    const { records, type, details } = each;
    const { retryDelayMs, lockMs, reason = '' } = details;
    const { firstOffset, lastOffset, deliveryCount } = records;
    const range = ranges.at(-1);
    const isSame =
      previous?.type === type &&
      (previous.details.content ?? details.content) === undefined &&
      previous.details.retryDelayMs === retryDelayMs &&
      previous.details.lockMs === lockMs &&
      (previous.details.reason ?? '') === reason &&
      previous.records.deliveryCount === deliveryCount;
    if (isSame && range!.lastOffset === firstOffset - 1) range!.lastOffset = lastOffset;
    else {
      const delay = retryDelayMs === undefined ? {} : { retryDelayMs };
      ranges.push({
        firstOffset,
        lastOffset,
        types: [wireType(type)],
        deliveryCount,
        reason,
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

const wireContent = ({ result, stack, progress, logs }: JobContent): ShareAcknowledgement => ({
  ...(result && { result }),
  ...(stack !== undefined && { stack }),
  ...(progress && { progress }),
  ...(logs && { logs: [...logs] }),
});
