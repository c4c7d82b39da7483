// Checks what brokers send to the members of a share group, in the order in which the responses are sent: a
// record is locked for one member at a time, exactly those deliveries are counted that were started and not
// released, it is not delivered again after its acknowledgement is confirmed, and records with the same key
// keep their order. Every record must be accepted, or have a dead letter.
//
// Contract: the topic is never deleted, so a partition and an offset identify a record.

import type { Receipt } from '@tidemark/client';
import { partitionName } from '@tidemark/core';
import type {
  ShareAcknowledgeRequestOutput,
  ShareAcknowledgeResponseOutput,
  ShareAcknowledgementOutput,
  ShareFetchRequestOutput,
  ShareFetchResponseOutput,
} from '@tidemark/messages';
import type { ReportViolation } from '../cluster/checkers/violations.ts';
import type { ServingBroker } from '../cluster/nodes/simulated-node.ts';
import type { RequestObserver } from './sim-listener.ts';

interface Lock {
  readonly memberId: string;
  readonly deliveryCount: number;
  untilMs: number;
  /** The member's handler runs, which its broker may not know yet. */
  isRunning?: boolean;
}

interface Job {
  /**
   * These members have sent a result since they last received the record. It can end their lock at any time.
   */
  readonly ending: Set<string>;
  readonly name: string;
  readonly partition: number;
  readonly offset: number;
  deliveries: number;
  /** When a response first had the record, by delivery count. */
  readonly sentMs: number[];
  /**
   * The highest delivery count with which a member has reported a start or a failure. A confirmed release
   * lowers it.
   */
  attempts: number;
  /** Number of deliveries, and of requests that name the record. */
  events: number;
  /** The last attempt that a broker has confirmed, and when. */
  counted: { readonly deliveryCount: number; readonly atMs: number } | undefined;
  /**
   * The delivery counts with which members have released the record. Such a delivery may not count although
   * it was started.
   */
  readonly released: Set<number>;
  /** When a member last reported a failure. After a late one, the record is no suspect any more. */
  failedMs: number;
  lock: Lock | undefined;
  /** When a broker confirmed that the record is accepted or rejected. */
  finishedMs: number | undefined;
  isAccepted: boolean;
  /** Number of requests to accept the record whose outcome is unknown. */
  acceptances: number;
  /** A member asked to reject it. */
  isRejected: boolean;
  hasDeadLetter: boolean;
  /**
   * A later record with the same key was delivered although no member had finished this one. So its
   * deliveries must have been exhausted.
   */
  overtaken: { readonly by: string; readonly atMs: number } | undefined;
}

export interface QueueHistoryOptions {
  readonly report: ReportViolation;
  readonly nowMs: () => number;
  readonly topic: string;
  readonly groupId: string;
  /** `share.delivery.count.limit` */
  readonly deliveryLimit: number;
  /** `share.order` is `key`. */
  readonly isOrdered: boolean;
  readonly recordKey: (value: string) => string;
}

type AcknowledgeType = ShareAcknowledgementOutput['types'][number];

/** The clocks of brokers run up to 10 % fast. */
const FAST = 0.9;
/** The acknowledgement certainly had no effect. */
const REJECTED: ReadonlySet<string> = new Set([
  'INVALID_RECORD_STATE',
  'INVALID_REQUEST',
  'UNKNOWN_MEMBER_ID',
]);

/** The member has started the record. */
const ATTEMPTS: ReadonlySet<AcknowledgeType> = new Set([
  'SHARE_ACKNOWLEDGE_TYPE_START',
  'SHARE_ACKNOWLEDGE_TYPE_FAIL',
]);

export class QueueHistory implements RequestObserver {
  readonly #options: QueueHistoryOptions;
  readonly #jobs = new Map<string, Job>();
  /** Acknowledged records, by partition and key, in the order of their acknowledgements. */
  readonly #keys = new Map<string, { readonly offset: number; readonly job: Job }[]>();
  readonly #values = new Map<string, { readonly value: string; readonly job: Job }>();
  /** When the last inventory has arrived, by member and partition. */
  readonly #inventoriesMs = new Map<string, number>();
  /** The acknowledged records, as `partition:offset`. */
  readonly positions = new Set<string>();
  deliveries = 0;
  deadLetters = 0;

  constructor(options: QueueHistoryOptions) {
    this.#options = options;
  }

  get acknowledged(): number {
    return this.#values.size;
  }

  /** The producer was notified that the record is stored. */
  acknowledge(value: string, { partition, offset }: Receipt): void {
    // A repeated request does not return the offset.
    if (offset < 0) return;
    const job = this.#job(partition, offset);
    this.positions.add(`${partition}:${offset}`);
    this.#values.set(job.name, { value, job });
    const key = `${partition} ${this.#options.recordKey(value)}`;
    const known = this.#keys.get(key);
    if (known === undefined) this.#keys.set(key, [{ offset, job }]);
    else known.push({ offset, job });
  }

  arrived(_broker: ServingBroker, path: string, request: unknown): ((response: unknown) => void) | undefined {
    const { groupId = this.#options.groupId } = request as { readonly groupId?: string };
    if (groupId !== this.#options.groupId) return undefined;
    const atMs = this.#options.nowMs();
    if (path.endsWith('/ShareFetch')) {
      const { memberId } = request as ShareFetchRequestOutput;
      return (response) => this.#delivered(memberId, atMs, response as ShareFetchResponseOutput);
    }
    if (!path.endsWith('/ShareAcknowledge')) return undefined;
    const acknowledgement = request as ShareAcknowledgeRequestOutput;
    this.#onAcknowledgeRequest(acknowledgement);
    this.#onInventories(acknowledgement);
    const events = new Map<Job, number>();
    this.#each(acknowledgement.partitions, (job) => events.set(job, ++job.events));
    return (response) =>
      this.#onResponse(acknowledgement, atMs, events, response as ShareAcknowledgeResponseOutput);
  }

  /** A handler has started. Until the returned function is called, no inventory may release its record. */
  running(partition: number, offset: number): () => void {
    const { lock } = this.#job(partition, offset);
    if (lock === undefined) return () => undefined;
    lock.isRunning = true;
    return () => void (lock.isRunning = false);
  }

  /** A dead letter was read. `value` is null if it has no content. */
  died(partition: number, offset: number, value: string | null): void {
    const job = this.#job(partition, offset);
    this.deadLetters += 1;
    job.hasDeadLetter = true;
    const expected = this.#values.get(job.name)?.value;
    if (expected !== undefined && value !== expected) {
      this.#options.report('wrong-dead-letter', `${job.name} is ${expected}, its dead letter ${value}`);
    }
    if (!job.isRejected) this.#checkStarted(job, this.#options.deliveryLimit);
    this.#checkDead(job);
  }

  /** A record that is neither accepted nor has a dead letter. */
  get missing(): string | undefined {
    return this.missingExcept(() => false);
  }

  /** Like `missing`, without the records whose value is exempt. */
  missingExcept(isExempt: (value: string) => boolean): string | undefined {
    for (const { value, job } of this.#values.values()) {
      if (job.hasDeadLetter || isExempt(value)) continue;
      if (job.overtaken !== undefined)
        return `a dead letter of ${job.name}, which ${job.overtaken.by} has overtaken`;
      if (job.isAccepted || job.acceptances > 0) continue;
      const state = job.isRejected ? 'rejected' : 'not accepted';
      return `job ${value} at ${job.name}: ${state}, ${job.deliveries} deliveries, no dead letter`;
    }
    return undefined;
  }

  /** A record from `from` to before `to` that no member has tried to finish, and that has attempts left. */
  unfinishedBetween(partition: number, from: number, to: number): string | undefined {
    for (let offset = from; offset < to; offset++) {
      if (!this.positions.has(`${partition}:${offset}`)) continue;
      const { name, acceptances, isRejected, attempts } = this.#job(partition, offset);
      if (acceptances === 0 && !isRejected && attempts < this.#options.deliveryLimit) return name;
    }
    return undefined;
  }

  #job(partition: number, offset: number): Job {
    const name = `${partitionName(this.#options.topic, partition)}@${offset}`;
    let job = this.#jobs.get(name);
    if (job === undefined) {
      job = {
        name,
        partition,
        offset,
        deliveries: 0,
        attempts: 0,
        events: 0,
        counted: undefined,
        released: new Set<number>(),
        ending: new Set<string>(),
        failedMs: -Infinity,
        sentMs: [],
        lock: undefined,
        finishedMs: undefined,
        isAccepted: false,
        acceptances: 0,
        isRejected: false,
        hasDeadLetter: false,
        overtaken: undefined,
      };
      this.#jobs.set(name, job);
    }
    return job;
  }

  #delivered(
    memberId: string,
    requestedMs: number,
    { results, lockDurationMs, waitedMs }: ShareFetchResponseOutput,
  ): void {
    const { topic } = this.#options;
    for (const { partition, acquired } of results.filter((result) => result.topic === topic)) {
      // A member sends an inventory only after it has given up its earlier fetches, to which a frozen leader
      // may still respond.
      if (requestedMs < (this.#inventoriesMs.get(`${memberId} ${partition}`) ?? -Infinity)) continue;
      const untilMs = requestedMs + (waitedMs + lockDurationMs) * FAST;
      for (const { firstOffset, lastOffset, deliveryCount, start } of acquired) {
        const lock = { memberId, deliveryCount, untilMs };
        for (let offset = firstOffset; offset <= lastOffset; offset++) {
          const job = this.#job(partition, offset);
          this.#checkDelivery(job, lock, requestedMs);
          if (start === 'SHARE_START_RULE_REPORT') this.#checkFirst(job, deliveryCount, requestedMs);
          job.sentMs[deliveryCount] ??= this.#options.nowMs();
          this.#checkOrder(job, requestedMs + waitedMs * FAST);
          this.#overtake(partition, offset, job);
          this.deliveries += 1;
          job.lock = { ...lock };
          job.ending.delete(memberId);
        }
      }
    }
  }

  #checkDelivery(job: Job, { memberId, deliveryCount: count }: Lock, requestedMs: number): void {
    const { report, nowMs, deliveryLimit } = this.#options;
    const { lock, counted, finishedMs, released, name } = job;
    if (lock !== undefined && nowMs() < lock.untilMs) {
      const leftMs = Math.floor(lock.untilMs - nowMs());
      report('record-locked-twice', `${name} for ${memberId}: ${lock.memberId} has it for ${leftMs} ms`);
    }
    if (finishedMs !== undefined && finishedMs < requestedMs) {
      report('finished-record-delivered', `${name} for ${memberId}, finished at ${finishedMs} ms`);
    }
    job.deliveries += 1;
    job.events += 1;
    const isForgotten =
      counted !== undefined &&
      counted.atMs < requestedMs &&
      count <= counted.deliveryCount &&
      !released.has(count);
    if (isForgotten || count > deliveryLimit) {
      const before = `${counted?.deliveryCount ?? 0} attempts, limit ${deliveryLimit}`;
      report('delivery-not-counted', `${name} has the delivery count ${count} after ${before}`);
    }
    this.#checkStarted(job, count - 1);
  }

  /** The record is no suspect, so no earlier delivery with this count was lost. */
  #checkFirst({ name, sentMs, released, failedMs }: Job, count: number, requestedMs: number): void {
    const firstMs = sentMs[count] ?? Infinity;
    if (firstMs >= requestedMs || released.has(count) || failedMs > firstMs) return;
    this.#options.report(
      'delivery-not-counted',
      `${name} is no suspect, although the lock of delivery ${count} was lost`,
    );
  }

  #checkStarted({ name, attempts }: Job, used: number): void {
    if (used > attempts)
      this.#options.report(
        'attempt-not-started',
        `${name} has used ${used} attempts, but ${attempts} were started`,
      );
  }

  /**
   * Earlier records with the same key must be finished. Responses do not show whether the deliveries of one
   * are exhausted, because its last lock may have expired. So `#checkOrder` and `missing` decide later.
   */
  #overtake(partition: number, offset: number, job: Job): void {
    const { isOrdered, recordKey, nowMs } = this.#options;
    const value = this.#values.get(job.name)?.value;
    if (!isOrdered || value === undefined) return;
    for (const earlier of this.#keys.get(`${partition} ${recordKey(value)}`)!) {
      const { isAccepted, acceptances, isRejected, hasDeadLetter } = earlier.job;
      const isFinished = isAccepted || acceptances > 0 || isRejected || hasDeadLetter;
      if (earlier.offset < offset && !isFinished) earlier.job.overtaken ??= { by: job.name, atMs: nowMs() };
    }
  }

  /** A member has held the record at `heldMs` or later. */
  #checkOrder({ name, overtaken }: Job, heldMs: number): void {
    if (overtaken === undefined || heldMs <= overtaken.atMs) return;
    this.#options.report('key-order', `${overtaken.by} was delivered before ${name}, which has the same key`);
  }

  #onAcknowledgeRequest({ memberId, partitions, leaving }: ShareAcknowledgeRequestOutput): void {
    this.#each(partitions, (job, type, deliveryCount, hasSucceeded) => {
      // Like a release, the report of a success gives the attempt back.
      if (hasSucceeded) job.released.add(deliveryCount);
      // A late acknowledgement can replace the next delivery to the same member.
      const replacesLock =
        type !== 'SHARE_ACKNOWLEDGE_TYPE_START' && holds(job.lock, memberId, deliveryCount + 1);
      if (replacesLock) job.lock = undefined;
      if (type === 'SHARE_ACKNOWLEDGE_TYPE_RENEW') return;
      if (type !== 'SHARE_ACKNOWLEDGE_TYPE_START') job.ending.add(memberId);
      if (type !== 'SHARE_ACKNOWLEDGE_TYPE_START' && holds(job.lock, memberId, deliveryCount))
        job.lock = undefined;
      if (type === 'SHARE_ACKNOWLEDGE_TYPE_FAIL') job.failedMs = this.#options.nowMs();
      if (type === 'SHARE_ACKNOWLEDGE_TYPE_RELEASE') job.released.add(deliveryCount);
      if (ATTEMPTS.has(type)) job.attempts = Math.max(job.attempts, deliveryCount);
      if (type === 'SHARE_ACKNOWLEDGE_TYPE_REJECT') job.isRejected = true;
      if (type === 'SHARE_ACKNOWLEDGE_TYPE_ACCEPT') job.acceptances += 1;
    });
    if (!leaving) return;
    for (const job of this.#jobs.values()) {
      if (job.lock?.memberId === memberId) job.lock = undefined;
    }
  }

  /**
   * A response that was sent may not have arrived. An inventory releases the unstarted records that it omits.
   */
  #onInventories({ memberId, partitions }: ShareAcknowledgeRequestOutput): void {
    for (const { topic, partition, inventory } of partitions) {
      if (!inventory || topic !== this.#options.topic) continue;
      this.#inventoriesMs.set(`${memberId} ${partition}`, this.#options.nowMs());
      for (const job of this.#jobs.values()) {
        const { lock, offset, counted, released } = job;
        if (job.partition !== partition || lock?.memberId !== memberId) continue;
        const isStarted = counted?.deliveryCount === lock.deliveryCount && !released.has(lock.deliveryCount);
        const isHeld = inventory.held.some(
          ({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset,
        );
        if (isStarted || isHeld || lock.isRunning === true) continue;
        released.add(lock.deliveryCount);
        job.lock = undefined;
      }
    }
  }

  #onResponse(
    { memberId, partitions }: ShareAcknowledgeRequestOutput,
    requestedMs: number,
    eventsAtRequest: ReadonlyMap<Job, number>,
    { error, results, lockDurationMs }: ShareAcknowledgeResponseOutput,
  ): void {
    for (const [at, partition] of partitions.entries()) {
      const failed = error ?? results[at]?.error;
      this.#each([partition], (job, type, deliveryCount) => {
        const isAccepted = type === 'SHARE_ACKNOWLEDGE_TYPE_ACCEPT';
        if (failed) {
          if (isAccepted && REJECTED.has(failed.name)) job.acceptances -= 1;
          return;
        }
        this.#checkOrder(job, requestedMs);
        if (eventsAtRequest.get(job) === job.events) this.#checkHolder(job, memberId);
        if (type === 'SHARE_ACKNOWLEDGE_TYPE_RENEW') {
          const untilMs = requestedMs + lockDurationMs * FAST;
          if (holds(job.lock, memberId, deliveryCount)) job.lock.untilMs = untilMs;
          // A late renewal gets the lock back.
          else if (eventsAtRequest.get(job) === job.events && !job.ending.has(memberId))
            job.lock = { memberId, deliveryCount, untilMs };
        }
        if (ATTEMPTS.has(type) && deliveryCount > (job.counted?.deliveryCount ?? 0)) {
          job.counted = { deliveryCount, atMs: this.#options.nowMs() };
        }
        // Anything that has happened to the record meanwhile may belong to the next delivery.
        if (type === 'SHARE_ACKNOWLEDGE_TYPE_RELEASE' && eventsAtRequest.get(job) === job.events)
          job.attempts = Math.min(job.attempts, deliveryCount - 1);
        if (isAccepted) job.isAccepted = true;
        if (isAccepted || type === 'SHARE_ACKNOWLEDGE_TYPE_REJECT') job.finishedMs ??= this.#options.nowMs();
        this.#checkDead(job);
      });
    }
  }

  /**
   * The broker has applied an acknowledgement of the member, and nothing else has happened to the record
   * since its request.
   */
  #checkHolder({ name, lock }: Job, memberId: string): void {
    const { report, nowMs } = this.#options;
    if (lock === undefined || lock.memberId === memberId || nowMs() >= lock.untilMs) return;
    report('record-locked-twice', `${memberId} has acknowledged ${name}, which ${lock.memberId} holds`);
  }

  #checkDead({ name, isAccepted, hasDeadLetter }: Job): void {
    if (!isAccepted || !hasDeadLetter) return;
    this.#options.report('wrong-dead-letter', `${name} was accepted, but has a dead letter`);
  }

  #each(
    partitions: ShareAcknowledgeRequestOutput['partitions'],
    visit: (job: Job, type: AcknowledgeType, deliveryCount: number, hasSucceeded: boolean) => void,
  ): void {
    for (const { topic, partition, acknowledgements } of partitions) {
      if (topic !== this.#options.topic) continue;
      for (const { firstOffset, lastOffset, types, deliveryCount, hasSucceeded } of acknowledgements) {
        for (let offset = firstOffset; offset <= lastOffset; offset++) {
          const type = types[types.length === 1 ? 0 : offset - firstOffset]!;
          visit(this.#job(partition, offset), type, deliveryCount, hasSucceeded);
        }
      }
    }
  }
}

const holds = (lock: Lock | undefined, memberId: string, deliveryCount: number): lock is Lock =>
  lock?.memberId === memberId && lock.deliveryCount === deliveryCount;
