// Determines the outcome of a cancellation that a broker has announced in the event log but never confirmed,
// for example because it crashed.

import { flag, integer, oneOf, struct, text, type CodecValue } from '@tidemark/codec';
import type { ScheduleClient, ShareStateClient } from '@tidemark/coordinators';
import {
  deadLetterTopicName,
  failure,
  isFailure,
  MAX_INT32,
  type Failure,
  type Offset,
  type PartitionIndex,
  type TopicName,
} from '@tidemark/core';
import { includesOffset, type JobEvent, type JobEventType } from '@tidemark/queue';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, type BrokerCalls, type CallContext, type ReplicaManager } from '@tidemark/replica';
import type { DeadLetterIndexes } from '../dead-letters/dead-letter-indexes.ts';
import type { EventLogSource } from '../job-events/event-reader.ts';
import type { JobResults } from '../job-results/job-results.ts';
import { JOB_ID_STATE_GROUP, type SharePartitions } from '../share-partition/share-partitions.ts';
import { announcementKey, type Announcement, type CheckOutcome } from './announcements.ts';

export interface CancellationChecksOptions extends CallContext {
  readonly schedules: Pick<ScheduleClient, 'send'>;
  readonly states: Pick<ShareStateClient, 'committed'>;
  readonly deadLetters: Pick<DeadLetterIndexes, 'find'>;
  readonly replicas: Pick<ReplicaManager, 'partition'>;
  readonly sharePartitions: Pick<SharePartitions, 'cancelledJobs' | 'unfinished'>;
  readonly results: Pick<JobResults, 'close' | 'open'>;
}

/**
 * What the stored state says about a cancellation. `finished` means that the job has ended, but the state no
 * longer shows whether it was cancelled. See `CheckOutcome` for `not-stored` and `void`.
 */
const storedCodec = oneOf(['cancelled', 'finished', 'not-stored', 'void'] as const);
type Stored = CodecValue<typeof storedCodec> | Failure;

const position = {
  queue: text,
  partition: integer<PartitionIndex>(MAX_INT32),
  offset: integer<number>(Number.MAX_SAFE_INTEGER),
};
const jobCodec = struct(position);
type QueuedJob = CodecValue<typeof jobCodec>;
const discardCodec = struct({ ...position, requestId: text });
type Discard = CodecValue<typeof discardCodec>;

const TIMEOUT_MS = 2_000;
const PAGE_EVENTS = 100;

export class CancellationChecks {
  readonly #options: CancellationChecksOptions;
  readonly #discards: BrokerCalls<Discard, boolean>;
  readonly #jobs: BrokerCalls<QueuedJob, CodecValue<typeof storedCodec>>;

  constructor(options: CancellationChecksOptions) {
    this.#options = options;
    this.#jobs = brokerCalls(options, {
      kind: requestKinds.cancellationChecks,
      timeoutMs: TIMEOUT_MS,
      request: jobCodec,
      response: () => storedCodec,
      handle: (job) => this.#storedByLeader(job),
    });
    this.#discards = brokerCalls(options, {
      kind: requestKinds.discardChecks,
      timeoutMs: TIMEOUT_MS,
      request: discardCodec,
      response: () => flag,
      handle: async ({ queue, partition, offset, requestId }) => {
        const topic = deadLetterTopicName(queue) as TopicName;
        const index = options.deadLetters.find(queue, { topic, topicId: undefined, partition });
        const closed = isFailure(index) ? index : await index.closedBy(requestId);
        return isFailure(closed) ? closed : closed.includes(offset);
      },
    });
  }

  /**
   * Determines whether the announced job was cancelled and still needs its event. `offset` is the
   * announcement's offset in the event log. Errors are transient.
   */
  async check(log: EventLogSource, announcement: Announcement, offset: number): Promise<CheckOutcome> {
    const stored = await this.#stored(log, announcement.event);
    if (stored !== 'cancelled' && stored !== 'finished') return stored;
    // If the job ended in another way, its final event is in the log by now. Search after the announcement
    // first, where that event usually is, and only then the whole log.
    const types: JobEventType[] = stored === 'cancelled' ? ['cancelled'] : ['cancelled', 'completed', 'dead'];
    const found =
      (await this.#findEvent(log, announcement, types, offset)) ??
      (await this.#findEvent(log, announcement, types, 0));
    if (found === undefined) return 'needs-event';
    return isFailure(found) ? found : found.type === 'cancelled' ? 'has-event' : 'void';
  }

  async #stored(log: EventLogSource, event: JobEvent<'cancelling'>): Promise<Stored> {
    const { image, schedules, states } = this.#options;
    const { topicId, partition, offset, discard } = event;
    const queue = image().queueOwning(log.partition.topic)?.queue.name;
    if (queue === undefined) return 'void';
    if (discard !== undefined) {
      const topic = image().topicByName(deadLetterTopicName(queue));
      const isClosed = await this.#discards.callLeader(topic, discard.partition, { queue, ...discard });
      return isFailure(isClosed) ? isClosed : isClosed ? 'cancelled' : 'not-stored';
    }
    if (event.isDelayed) {
      const response = await schedules.send('locate', {
        destination: { topicId, partition },
        offset: offset as Offset,
      });
      if (isFailure(response)) return response;
      return response.result === 'CANCELLED'
        ? 'cancelled'
        : response.result === 'WAITING'
          ? 'not-stored'
          : 'void';
    }
    const read = async (groupId: string) => {
      const state = await states.committed({ groupId, topicId, partition }, log.sleeper, TIMEOUT_MS);
      return isFailure(state) && state.error === 'RESOURCE_NOT_FOUND'
        ? { startOffset: 0, batches: [] }
        : state;
    };
    const ids = await read(JOB_ID_STATE_GROUP);
    if (isFailure(ids)) return ids;
    if (
      includesOffset(
        ids.batches.filter(({ state }) => state !== 'available'),
        offset,
      )
    )
      return 'cancelled';
    // A missing entry proves nothing yet, because the job ID state drops a cancellation once the group has
    // passed the job. So check the group's state, too.
    const group = await read(queue);
    if (isFailure(group)) return group;
    if (group.startOffset > offset) return 'finished';
    const topic = image().topicByName(queue);
    return topic?.id === topicId
      ? this.#jobs.callLeader(topic, partition, { queue, partition, offset })
      : 'not-stored';
  }

  /**
   * Looks the cancellation up on the leader of the job's partition. The coordinator's state summaries are not
   * enough: they omit the paged-out ranges, and do not show every finished job after an old unfinished one.
   */
  async #storedByLeader({ queue, partition: index, offset }: QueuedJob): Promise<Stored> {
    const { replicas, sharePartitions } = this.#options;
    const partition = replicas.partition(queue, index);
    if (partition?.isLeader !== true) return failure('NOT_LEADER_OR_FOLLOWER');
    const cancelled = (await sharePartitions.cancelledJobs?.(partition)) ?? [];
    if (isFailure(cancelled)) return cancelled;
    if (includesOffset(cancelled, offset)) return 'cancelled';
    const unfinished = await sharePartitions.unfinished(queue, partition);
    if (isFailure(unfinished)) return unfinished.error === 'RESOURCE_NOT_FOUND' ? 'not-stored' : unfinished;
    return unfinished.has(offset) ? 'not-stored' : 'finished';
  }

  /** The first event of the job that has one of these types. */
  async #findEvent(
    { partition }: EventLogSource,
    { id, event }: Announcement,
    types: readonly JobEventType[],
    firstOffset: number,
  ): Promise<JobEvent | Failure | undefined> {
    const { results } = this.#options;
    const session = results.open(partition);
    if (isFailure(session)) return session;
    try {
      for (let fromOffset = firstOffset; ;) {
        session.add({ correlationId: 0, id, types, fromOffset, maxCount: PAGE_EVENTS, mode: 'first' });
        const pages = (await session.next(() => undefined))!;
        if (isFailure(pages)) return pages;
        const { events, nextOffset, isAtEnd } = pages[0]!;
        // Compare positions too, because other jobs may have used the same ID.
        const own = events.find((each) => announcementKey(each.event) === announcementKey(event));
        if (own !== undefined || isAtEnd) return own?.event;
        fromOffset = nextOffset;
      }
    } finally {
      results.close(session);
    }
  }
}
