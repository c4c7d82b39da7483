// Records the outcomes of a flow's children in the event log of their parent's queue. When these outcomes
// decide the parent's fate, the tracker releases the parent from `__schedules` into its queue.
//
// Contract: a release is retried until `__schedules` confirms it, and is sent again by each new leader.
// Releases are idempotent.

import { BACKOFF, retry, Semaphore } from '@tidemark/async';
import type { MetadataImage } from '@tidemark/controller';
import type { ScheduleCallRequest, ScheduleClient } from '@tidemark/coordinators';
import { failure, isFailure, type Failure, type Offset } from '@tidemark/core';
import { encodeJobEvent, FlowParents, type ChildOutcome, type FlowParent } from '@tidemark/queue';
import { childrenHeader } from '@tidemark/record';
import type { Subscribe } from '../backlog/share-subscriptions.ts';
import { appendEvents } from '../job-events/append-events.ts';
import type { EventLogSource, EventReader } from '../job-events/event-reader.ts';
import type { EndedChildren } from './child-relay.ts';
import { ParentRenewal } from './parent-renewal.ts';

export interface ParentTrackerOptions extends EventLogSource {
  readonly image: () => MetadataImage;
  /**
   * Resolves when the metadata of this broker contains everything that was committed at the time of the call.
   */
  readonly readBarrier: () => Promise<unknown>;
  readonly schedules: Pick<ScheduleClient, 'send'>;
  readonly subscribe: Subscribe;
  readonly onFatal: (cause: unknown) => void;
}

const CATCH_UP_MS = 2_000;
const DELETION_CHECK_MS = 1_000;
const RESEND_WAIT = { timeoutMs: 1_000, stepMs: 20 };
const MAX_RELEASES = 256;
const BEHIND = failure(
  'OFFSET_NOT_AVAILABLE',
  'the event log of the parents is being read, or has an open transaction',
);
const NOT_ACCEPTED = failure('OFFSET_NOT_AVAILABLE', 'the parent is not in __schedules yet');

export class ParentTracker {
  readonly renewal: ParentRenewal;
  readonly #options: ParentTrackerOptions;
  readonly #reader: EventReader<string>;
  readonly #parents = new FlowParents();
  readonly #releases = new Semaphore(MAX_RELEASES);
  #isWatchingQueues = false;

  /**
   * `reader` must set the `role` of each event to the token that identifies its parent job, as `parentRole`
   * does.
   */
  constructor(options: ParentTrackerOptions, reader: EventReader<string>) {
    this.#options = options;
    this.#reader = reader;
    this.renewal = new ParentRenewal(options, reader, this.#parents);
  }

  /**
   * The offset of the oldest event of an unfinished parent. Retention must keep these events, because they
   * contain the results of the children.
   */
  get neededFrom(): number {
    return this.#parents.firstOffset;
  }

  /**
   * The event logs of the queues that may have unfinished children. Undefined until the events of earlier
   * leaders are read.
   */
  get awaitedLogs():
    | { readonly logIds: FlowParents['awaitedLogs']; readonly hasUnread: boolean }
    | undefined {
    const hasUnread = this.#reader.neededFrom !== Infinity;
    return hasUnread && !this.#reader.isCurrent
      ? undefined
      : { logIds: this.#parents.awaitedLogs, hasUnread };
  }

  /**
   * Returns POLICY_VIOLATION if the events of unfinished parents have reached the log's `retention.bytes`, so
   * that no parent may be added. Existing parents still receive the results of their children.
   */
  checkRoom(): Failure | undefined {
    const { image, partition } = this.#options;
    const maxBytes = Number(image().topicConfigs(partition.topic).get('retention.bytes'));
    const { sizeBytes } = this.#parents;
    const isFull = this.#reader.isCurrent && sizeBytes >= maxBytes;
    if (!isFull) return undefined;
    const message = `the unfinished and dead parents in ${partition.topic} keep ${sizeBytes} bytes for their children, and the limit is ${maxBytes}: let them finish, cancel or discard them, or raise keepFinished.bytes of their queue`;
    return failure('POLICY_VIOLATION', message);
  }

  /** Applies flow events and releases parents until the leadership ends. */
  async run(): Promise<void> {
    const { onFatal } = this.#options;
    const reader = this.#reader;
    for (let events = await reader.next(); events !== undefined; events = await reader.next()) {
      for (const each of events) this.#parents.apply(each.role, each);
      // Release nothing until the events of earlier leaders are replayed completely, because later events
      // show that most of those parents have already ended.
      if (!reader.isCurrent) continue;
      for (const parent of this.#parents.takeDecided()) this.#release(parent).catch(onFatal);
      if (!this.#isWatchingQueues) this.#watchQueues().catch(onFatal);
    }
  }

  /**
   * Appends the outcomes of children, and resolves when they are committed. Outcomes that no parent expects
   * are dropped. Errors are transient.
   */
  async add({ logId, children }: EndedChildren): Promise<Failure | undefined> {
    const parents = this.#parents;
    // If a parent is unknown, catch up first. A child can finish before the commit marker of the transaction
    // that added its flow has reached this log.
    const areKnown = (): boolean => children.every(({ token }) => parents.get(token) !== undefined);
    if (!areKnown() && !(await this.#reader.catchUp(CATCH_UP_MS))) return BEHIND;
    // Confirm the leadership before dropping outcomes for unknown parents. If this broker was deposed, the
    // parent may exist on the new leader.
    if (!areKnown() && !(await this.#isStillLeader())) return BEHIND;
    const byParent = new Map<FlowParent, ChildOutcome[]>();
    for (const { token, outcome } of children) {
      if (!parents.expects(token, logId, outcome)) continue;
      const parent = parents.get(token)!;
      const outcomes = byParent.get(parent) ?? [];
      outcomes.push(outcome);
      byParent.set(parent, outcomes);
    }
    return this.#append([...byParent]);
  }

  /** Returns the tokens of those dead parents that must not be resent yet. Errors are transient. */
  async blockedResends(tokens: readonly string[]): Promise<readonly string[] | Failure> {
    const { clock, sleeper } = this.#options;
    if (!(await this.#reader.catchUp(CATCH_UP_MS))) return BEHIND;
    const isUnknown = tokens.some((token) => this.#parents.get(token) === undefined);
    if (isUnknown && !(await this.#isStillLeader())) return BEHIND;
    const blocked = () => tokens.filter((token) => !this.#parents.mayResend(token));
    // Wait briefly before refusing. The client may already have seen the last child complete, while that
    // outcome is still being relayed to this log.
    const deadlineMs = clock.monotonicMs() + RESEND_WAIT.timeoutMs;
    while (blocked().length > 0 && !sleeper.isClosed && clock.monotonicMs() < deadlineMs)
      await sleeper.sleep(RESEND_WAIT.stepMs);
    return sleeper.isClosed ? BEHIND : blocked();
  }

  async #isStillLeader(): Promise<boolean> {
    const { readBarrier, image, partition, sleeper } = this.#options;
    if (isFailure(await readBarrier()) || sleeper.isClosed) return false;
    return image().topicById(partition.topicId)?.partitions[0]!.leaderEpoch === partition.leaderEpoch;
  }

  #append(ended: readonly (readonly [FlowParent, readonly ChildOutcome[]])[]): Promise<Failure | undefined> {
    const timeMs = this.#options.clock.wallMs();
    const events = ended.map(([{ id, event }, outcomes]) => ({
      id,
      value: encodeJobEvent({ ...event, type: 'children', timeMs, outcomes }),
      headers: [childrenHeader(event.token)],
    }));
    return appendEvents(this.#options, events);
  }

  async #release(parent: FlowParent): Promise<void> {
    const { sleeper } = this.#options;
    const { event, rejection } = parent;
    const { topicId, partition, token } = event;
    const request = { destination: { topicId, partition }, offset: event.offset as Offset, token, rejection };
    await retry(sleeper, BACKOFF.background, async () => {
      const isNeeded = (): boolean => !sleeper.isClosed && this.#parents.get(token) === parent;
      const response = await this.#releases.run(async () =>
        isNeeded() ? this.#sendRelease(request) : undefined,
      );
      if (response === undefined || isFailure(response)) return response;
      if (response.result === 'CANCELLED' || response.result === 'OTHER_RECORD') this.#parents.close(token);
      return response.result === 'NOT_FOUND' || response.result === 'WAITING' ? NOT_ACCEPTED : undefined;
    });
  }

  async #sendRelease(request: ScheduleCallRequest<'release'>) {
    const { image, schedules, subscribe } = this.#options;
    const { topicId } = request.destination;
    const groupId = request.rejection === undefined ? undefined : image().topicById(topicId)?.name;
    // A parent that is released with a rejection is dead-lettered by the queue's share group. Subscribe that
    // group now, because it would otherwise not start before the first worker does.
    const failed = groupId === undefined ? undefined : await subscribe({ groupId, topicId });
    return failed ?? schedules.send('release', request);
  }

  /**
   * Polls for deleted child queues, and records their children as lost. A deleted queue cannot report
   * outcomes, so the parents would otherwise wait forever.
   */
  async #watchQueues(): Promise<void> {
    const { image, readBarrier, sleeper } = this.#options;
    const missing = () => this.#parents.awaitedLogs.filter((logId) => image().topicById(logId) === undefined);
    this.#isWatchingQueues = true;
    while (this.#parents.awaitedLogs.length > 0 && !sleeper.isClosed) {
      // A missing queue may just be newer than this broker's metadata. It counts as deleted only if it is
      // missing both before and after the read barrier.
      const before = missing();
      if (before.length > 0 && !isFailure(await readBarrier())) {
        for (const logId of missing().filter((each) => before.includes(each))) {
          for (const lost of [...this.#parents.lostWith(logId)]) await this.#append([lost]);
        }
      }
      await sleeper.sleep(DELETION_CHECK_MS);
    }
    this.#isWatchingQueues = false;
  }
}
