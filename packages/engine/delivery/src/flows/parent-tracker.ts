// Keeps the outcomes of children in the event log of their parents' queue, and releases each parent when that log says so.
//
// Contract: a release is repeated until `__schedules` has confirmed it, and again by each new leader. Only the first one has an effect.

import { retry, Semaphore } from '@tidemark/async';
import type { MetadataImage } from '@tidemark/controller';
import type { ScheduleCallRequest, ScheduleClient } from '@tidemark/coordinators';
import { failure, isFailure, type Failure, type Offset } from '@tidemark/core';
import { encodeJobEvent, FlowParents, type ChildOutcome, type FlowParent } from '@tidemark/queue';
import { childrenHeader } from '@tidemark/record';
import type { Subscribe } from '../backlog/share-subscriptions.ts';
import { appendEvents } from '../job-events/append-events.ts';
import type { EventLogSource, EventReader } from '../job-events/event-reader.ts';
import { FLOW_RETRY, type EndedChildren } from './child-relay.ts';
import { ParentRenewal } from './parent-renewal.ts';

export interface ParentTrackerOptions extends EventLogSource {
  readonly image: () => MetadataImage;
  /** Resolves when the metadata of this broker contains everything that was committed at the time of the call. */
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

  /** The role of an event is the token of its job. */
  constructor(options: ParentTrackerOptions, reader: EventReader<string>) {
    this.#options = options;
    this.#reader = reader;
    this.renewal = new ParentRenewal(options, reader, this.#parents);
  }

  /** The events of an unfinished parent stay, because they have the results of its children. */
  get neededFrom(): number {
    return this.#parents.firstOffset;
  }

  /** The event logs of the queues that may have unfinished children. Undefined until the events of earlier leaders are read. */
  get awaitedLogs():
    | { readonly logIds: FlowParents['awaitedLogs']; readonly hasUnread: boolean }
    | undefined {
    const hasUnread = this.#reader.neededFrom !== Infinity;
    return hasUnread && !this.#reader.isCurrent
      ? undefined
      : { logIds: this.#parents.awaitedLogs, hasUnread };
  }

  /** POLICY_VIOLATION if the queue must take no further parents. Its existing parents still get the results of their children. */
  checkRoom(): Failure | undefined {
    const { image, partition } = this.#options;
    const maxBytes = Number(image().topicConfigs(partition.topic).get('retention.bytes'));
    const { sizeBytes } = this.#parents;
    const isFull = this.#reader.isCurrent && sizeBytes >= maxBytes;
    if (!isFull) return undefined;
    const message = `the unfinished and dead parents in ${partition.topic} keep ${sizeBytes} bytes for their children, and the limit is ${maxBytes}: let them finish, cancel or discard them, or raise keepFinished.bytes of their queue`;
    return failure('POLICY_VIOLATION', message);
  }

  /** Resolves at the end of the leadership. */
  async run(): Promise<void> {
    const { onFatal } = this.#options;
    const reader = this.#reader;
    for (let events = await reader.next(); events !== undefined; events = await reader.next()) {
      for (const each of events) this.#parents.apply(each.role, each);
      // Most parents of earlier leaders have ended since.
      if (!reader.isCurrent) continue;
      for (const parent of this.#parents.takeDecided()) this.#release(parent).catch(onFatal);
      if (!this.#isWatchingQueues) this.#watchQueues().catch(onFatal);
    }
  }

  /** Resolves when the outcomes that a parent expects are committed. Others are dropped. Errors are transient. */
  async add({ logId, children }: EndedChildren): Promise<Failure | undefined> {
    const parents = this.#parents;
    // A child can end before the marker of its flow has reached this log.
    const areKnown = (): boolean => children.every(({ token }) => parents.get(token) !== undefined);
    if (!areKnown() && !(await this.#reader.catchUp(CATCH_UP_MS))) return BEHIND;
    // The next leader may have a parent that this one has never seen.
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
    // The caller may have seen the last child complete, while that outcome is still on its way to this log.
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
    await retry(sleeper, FLOW_RETRY, async () => {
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
    // The group of the queue makes a rejected job dead, but it begins only with the first worker.
    const failed = groupId === undefined ? undefined : await subscribe({ groupId, topicId });
    return failed ?? schedules.send('release', request);
  }

  /** A deleted queue cannot report its jobs. */
  async #watchQueues(): Promise<void> {
    const { image, readBarrier, sleeper } = this.#options;
    const missing = () => this.#parents.awaitedLogs.filter((logId) => image().topicById(logId) === undefined);
    this.#isWatchingQueues = true;
    while (this.#parents.awaitedLogs.length > 0 && !sleeper.isClosed) {
      // A queue can also be newer than the metadata of this broker.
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
