// Makes sure that a cancelled job gets its `cancelled` event, although the cancellation itself is persisted
// elsewhere: in the job ID state, in `__schedules`, or in a dead-letter topic.
//
// Contract: a cancellation is announced in the event log before it is persisted, and confirmed afterwards.
// The leader of that log writes the event even if the confirmation never arrives (see `Announcements`). A
// drain does not need this protocol, because its events are committed no later than its state change.

import { BACKOFF, retry, Sleeper } from '@tidemark/async';
import { byteString, flag, listOf, optional, struct, text, uuid, type CodecValue } from '@tidemark/codec';
import {
  failure,
  isFailure,
  type ErrorName,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { decodeJobEvent, encodeJobEvent, type JobEvent } from '@tidemark/queue';
import { requestKinds } from '@tidemark/quorum';
import { copyFlowHeaders, type JobPosition } from '@tidemark/record';
import { batchedCalls, type BrokerCalls, type CallContext } from '@tidemark/replica';
import type { EventLogs } from '../job-events/event-logs.ts';
import type { JobIdentity } from '../job-events/job-identity.ts';
import { ANNOUNCEMENT_MS, announcementKey, type Announcement, type Announcements } from './announcements.ts';

interface LedLog {
  readonly announcements: Announcements;
}

export interface CancellationsOptions extends CallContext {
  readonly eventLogs: Pick<EventLogs, 'logOf'>;
  readonly ledLog: (logId: TopicId) => LedLog | Failure;
}

export interface Cancellation extends Pick<JobEvent<'cancelling'>, 'discard' | 'isDelayed' | 'reason'> {
  readonly position: JobPosition;
  readonly job: JobIdentity;
  /** The attempts that the job has used, if they are known. */
  readonly attempt?: number;
}

const announcementCodec = struct({
  logId: uuid<TopicId>(),
  id: text,
  value: byteString,
  headers: optional(listOf(struct({ key: text, value: byteString }))),
});
type AnnouncementMessage = CodecValue<typeof announcementCodec>;
const outcomeCodec = struct({ logId: uuid<TopicId>(), key: text, isStored: flag });
type OutcomeMessage = CodecValue<typeof outcomeCodec>;

const TIMEOUT_MS = 5_000;
const RETRY = { ...BACKOFF.failover, timeoutMs: 2_000 };
/** Errors that prove that a cancellation was not persisted. After any other error, the outcome is unknown. */
const REJECTIONS: readonly ErrorName[] = ['CONCURRENT_TRANSACTIONS', 'TOPIC_AUTHORIZATION_FAILED'];

export class Cancellations {
  readonly #options: CancellationsOptions;
  readonly #announcements: BrokerCalls<AnnouncementMessage, undefined>;
  readonly #outcomes: BrokerCalls<OutcomeMessage, undefined>;
  readonly #sleeper: Sleeper;

  constructor(options: CancellationsOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
    this.#announcements = batchedCalls(options, {
      kind: requestKinds.cancellationAnnouncements,
      timeoutMs: TIMEOUT_MS,
      request: announcementCodec,
      handle: (messages) => this.#forEachLog(messages, receiveAnnouncements),
    });
    this.#outcomes = batchedCalls(options, {
      kind: requestKinds.cancellationOutcomes,
      timeoutMs: TIMEOUT_MS,
      request: outcomeCodec,
      handle: (messages) => this.#forEachLog(messages, (log, own) => log.announcements.settle(own)),
    });
  }

  /**
   * Announces the cancellations, calls `store` to persist them, and reports the outcome. Resolves with the
   * result of `store`, usually after the `cancelled` events are committed.
   *
   * If the event log is unavailable, it fails with a retriable error without calling `store`. For a group
   * that is not a queue, it only calls `store`.
   */
  async run<T>(
    queue: string,
    cancellations: readonly Cancellation[],
    store: () => Promise<T | Failure>,
    isStored: (result: T) => boolean,
  ): Promise<T | Failure> {
    const { clock, eventLogs } = this.#options;
    const logId = eventLogs.logOf(queue);
    if (logId === undefined) return store();
    const startedMs = clock.monotonicMs();
    const messages = cancellations.map((each) => toMessage(logId, each, clock.wallMs()));
    const announce = (): Promise<Failure | undefined> => this.#send(this.#announcements, messages);
    const failed = await announce();
    if (failed !== undefined)
      return failure('LEADER_NOT_AVAILABLE', `the event log of ${queue} is not available: ${failed.message}`);
    const result = await store();
    if (isFailure(result) && !REJECTIONS.includes(result.error)) return result;
    const keys = cancellations.map(({ position }) => announcementKey(position));
    if (isFailure(result) || !isStored(result)) {
      // Withdraw the announcements without retries. They are reference-counted per job, so a duplicate
      // withdrawal could remove another caller's announcement.
      for (const key of keys) void this.#call(this.#outcomes, { logId, key, isStored: false });
      return result;
    }
    if (clock.monotonicMs() - startedMs > ANNOUNCEMENT_MS / 2) await announce();
    await this.#send(
      this.#outcomes,
      keys.map((key) => ({ logId, key, isStored: true })),
    );
    return result;
  }

  /**
   * Confirms a cancellation that an earlier call has persisted, so that its `cancelled` event is written now
   * if that call failed to confirm it.
   */
  async confirm(queue: string, position: JobPosition): Promise<void> {
    const logId = this.#options.eventLogs.logOf(queue);
    if (logId !== undefined)
      await this.#send(this.#outcomes, [{ logId, key: announcementKey(position), isStored: true }]);
  }

  close(): void {
    this.#sleeper.close();
  }

  #send<Message extends { readonly logId: TopicId }>(
    calls: BrokerCalls<Message, undefined>,
    messages: readonly Message[],
  ): Promise<Failure | undefined> {
    return retry(this.#sleeper, RETRY, async () =>
      (await Promise.all(messages.map((each) => this.#call(calls, each)))).find(isFailure),
    );
  }

  /**
   * Sends a message to the leader of the event log. If the queue was deleted, the call succeeds without
   * sending, because no event is needed.
   */
  async #call<Message extends { readonly logId: TopicId }>(
    calls: BrokerCalls<Message, undefined>,
    message: Message,
  ): Promise<Failure | undefined> {
    const log = this.#options.image().topicById(message.logId);
    return log && calls.callLeader(log, 0, message);
  }

  /**
   * Calls `handle` once per event log with all messages for that log, so that they share one append. Returns
   * one result per message.
   */
  #forEachLog<Message extends { readonly logId: TopicId }>(
    messages: readonly Message[],
    handle: (log: LedLog, own: readonly Message[]) => Promise<Failure | undefined>,
  ): Promise<readonly (Failure | undefined)[]> {
    const start = async (logId: TopicId): Promise<Failure | undefined> => {
      const log = this.#options.ledLog(logId);
      return isFailure(log)
        ? log
        : handle(
            log,
            messages.filter((each) => each.logId === logId),
          );
    };
    const logIds = [...new Set(messages.map(({ logId }) => logId))];
    const results = new Map(logIds.map((logId) => [logId, start(logId)]));
    return Promise.all(messages.map(({ logId }) => results.get(logId)!));
  }
}

function toMessage(
  logId: TopicId,
  { position, job, attempt = 0, ...cancellation }: Cancellation,
  timeMs: number,
): AnnouncementMessage {
  const value = encodeJobEvent({
    type: 'cancelling',
    topicId: position.topicId as TopicId,
    partition: position.partition as PartitionIndex,
    offset: position.offset,
    leaderEpoch: -1,
    timeMs,
    addedMs: job.addedMs,
    name: job.name,
    attempt,
    ...cancellation,
  });
  return { logId, id: job.id, value, headers: job.flow as AnnouncementMessage['headers'] };
}

async function receiveAnnouncements(
  log: LedLog,
  messages: readonly AnnouncementMessage[],
): Promise<Failure | undefined> {
  const announcements: Announcement[] = [];
  for (const { id, value, headers = [] } of messages) {
    const event = decodeJobEvent(value);
    if (isFailure(event)) return event;
    if (event.type === 'cancelling')
      announcements.push({ id, event, headers: copyFlowHeaders(headers) ?? [] });
  }
  return log.announcements.add(announcements);
}
