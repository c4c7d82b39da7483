// The scheduled records that this broker coordinates, in its partitions of `__schedules`.

import { ByteBudget } from '@tidemark/async';
import {
  type BrokerId,
  type ErrorName,
  type Failure,
  failure,
  isFailure,
  type Offset,
  partitionName,
  type ProducerId,
  SCHEDULES_TOPIC,
  type TopicId,
  type TopicIdPartition,
  coordinatorPartitionFor,
  type PartitionIndex,
} from '@tidemark/core';
import { checkExpiration, flowTokenOf, HELD_DUE_MS, jobHeaders, jobOptionHeaders } from '@tidemark/record';
import type { LeadershipListener } from '@tidemark/replica';
import {
  checkOwner,
  decodePayload,
  encodePayload,
  type ScheduleShard,
  type ScheduleShardTypes,
  type WaitingRecord,
  SCHEDULED_RECORD_BYTES,
} from '@tidemark/schedule';
import type { WithoutRequestId } from '../coordinator/coordinated-partition.ts';
import type { CoordinatorOptions } from '../coordinator/coordinator-options.ts';
import { Coordinator, type CoordinatorStatus } from '../coordinator/coordinator.ts';
import {
  DeletedTopicCleaner,
  type DeletedTopicCleanerOptions,
} from '../coordinator/deleted-topic-cleaner.ts';
import { CoordinatedSchedules, type CoordinatedSchedulesOptions } from './coordinated-schedules.ts';
import { RecurringAdmission, type RecurringAdmissionOptions } from './recurring-admission.ts';
import { listSchedules, type ScheduleListing, type ScheduleSelection } from './schedule-listing.ts';
import type { ScheduleCallResponse, ScheduleCallRequest, ScheduleCall } from './schedule-messages.ts';

export interface ScheduleCoordinatorOptions
  extends
    CoordinatorOptions,
    DeletedTopicCleanerOptions,
    Omit<CoordinatedSchedulesOptions, 'admission' | 'budget' | 'isQueueTopic'>,
    Pick<RecurringAdmissionOptions, 'onPaused'> {
  readonly self: BrokerId;
}

type Request = ScheduleShardTypes['request'];
type ResponseTo<T extends Request['type']> = Extract<
  ScheduleShardTypes['reply'],
  { readonly type: T }
>['response'];

const MAX_LISTED = 1_000;
const MAX_LISTED_BYTES = 4 * 1_024 * 1_024;
/**
 * Maximum size of the records that are being delivered at a time. After an outage, records of all partitions
 * can be due.
 */
const MAX_DELIVERING_BYTES = 8 * 1_024 * 1_024;

/** Returns the key whose hash selects the `__schedules` partition for the records of a destination. */
export const scheduleKey = ({ topicId, partition }: TopicIdPartition): string =>
  partitionName(topicId, partition);

export class ScheduleCoordinator {
  readonly #options: ScheduleCoordinatorOptions;
  readonly #coordinator: Coordinator<ScheduleShardTypes, CoordinatedSchedules>;
  readonly #budget = new ByteBudget(MAX_DELIVERING_BYTES, Infinity);
  #cleaning: DeletedTopicCleaner | undefined;

  constructor(options: ScheduleCoordinatorOptions) {
    this.#options = options;
    const admission = new RecurringAdmission(options);
    const isQueueTopic = (topicId: TopicId): boolean => {
      const image = options.image();
      const topic = image.topicById(topicId);
      return topic !== undefined && image.queueOwning(topic.name)?.role === 'jobs';
    };
    this.#coordinator = new Coordinator({
      ...options,
      topic: SCHEDULES_TOPIC,
      keyName: 'the schedules of',
      open: (partition) =>
        new CoordinatedSchedules(partition, { ...options, admission, isQueueTopic, budget: this.#budget }),
    });
  }

  /** Call this before the replica manager opens its partitions. */
  follow(source: { followLeaderships(listener: LeadershipListener): () => void }): void {
    this.#coordinator.follow(source);
    this.#cleaning = new DeletedTopicCleaner(
      this.#options,
      'removing the scheduled records of deleted topics',
      async (exists) => {
        for (const served of this.#coordinator.partitions) await served.forget(exists);
      },
    );
  }

  /** Responds to a request about records that this broker coordinates. */
  async respond<T extends ScheduleCall>(
    call: T,
    request: ScheduleCallRequest<T>,
  ): Promise<ScheduleCallResponse<T> | Failure> {
    const found = this.#coordinator.find(scheduleKey(request.destination));
    if (isFailure(found)) return found;
    const error = found.rejection();
    if (error !== undefined) return error;
    return responses[call](found, request as never);
  }

  /**
   * Returns the error if `count` more records for the destination would exceed the limit for stored state.
   */
  checkRoom(destination: TopicIdPartition, count: number): Failure | undefined {
    const { image, memory } = this.#options;
    const topic = image().topicByName(SCHEDULES_TOPIC);
    if (topic === undefined) return undefined;
    const partition = coordinatorPartitionFor(
      scheduleKey(destination),
      topic.partitions.length,
    ) as PartitionIndex;
    return memory.check({ topicId: topic.id, partition }, count * SCHEDULED_RECORD_BYTES, 'new');
  }

  /** A waiting record that this broker coordinates, for observers. */
  find(destination: TopicIdPartition, offset: Offset): WaitingRecord | undefined {
    const found = this.#coordinator.find(scheduleKey(destination));
    return isFailure(found) ? undefined : found.shard?.find(destination, offset);
  }

  /**
   * The records that this broker coordinates. `missing` says why records may be absent from the lists of all
   * brokers.
   */
  list(selection: ScheduleSelection): ScheduleListing & { readonly missing: Failure | undefined } {
    return {
      ...listSchedules(this.#coordinator.partitions, this.#options.image(), selection),
      missing: this.#coordinator.offlineFailure(),
    };
  }

  /** Number of records that wait in the partitions of this broker. */
  get waitingRecords(): number {
    return this.#shards.reduce((sum, { waitingCount }) => sum + waitingCount, 0);
  }

  /**
   * Number of unroutable records that wait in the partitions of this broker, by the topic that they go to.
   */
  get waitingUnroutable(): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const shard of this.#shards) {
      for (const destination of shard.destinations) {
        const topic = destination.origin && this.#options.image().topicById(destination.topicId)?.name;
        if (topic !== undefined) counts.set(topic, (counts.get(topic) ?? 0) + shard.count(destination).count);
      }
    }
    return counts;
  }

  /** The size of the records that wait in the partitions of this broker, for each destination. */
  sizes(): readonly { readonly topicId: TopicId; readonly sizeBytes: number }[] {
    return this.#shards.flatMap((shard) =>
      shard.destinations.map((each) => ({ topicId: each.topicId, sizeBytes: shard.payloadBytes(each) })),
    );
  }

  /** For how long the oldest record has been due, in ms. */
  get overdueMs(): number {
    const nowMs = this.#options.clock.wallMs();
    return Math.max(0, ...this.#shards.map(({ nextDueMs }) => nowMs - nextDueMs));
  }

  /** Number of paused recurring records in the partitions of this broker, by reason. */
  get pausedRecurring(): ReadonlyMap<ErrorName, number> {
    const counts = new Map<ErrorName, number>();
    for (const served of this.#coordinator.partitions) {
      for (const destination of served.shard?.destinations ?? []) {
        for (const record of served.shard!.listRecurring(destination)) {
          const error = served.pauseReason(destination, record)?.error;
          if (error !== undefined) counts.set(error, (counts.get(error) ?? 0) + 1);
        }
      }
    }
    return counts;
  }

  get #shards(): readonly ScheduleShard[] {
    return this.#coordinator.partitions.flatMap(({ shard }) => shard ?? []);
  }

  get status(): CoordinatorStatus {
    return this.#coordinator.status;
  }

  /** Responds to all waiting requests. */
  async close(): Promise<void> {
    this.#coordinator.close();
    this.#budget.close();
    await this.#cleaning?.close();
  }
}

const responses: {
  readonly [T in ScheduleCall]: (
    served: CoordinatedSchedules,
    request: ScheduleCallRequest<T>,
  ) => Promise<ScheduleCallResponse<T> | Failure>;
} = {
  accept: (served, { destination, sentAtMs, records: requested, owners, forwarded }) => {
    // Convert the due times of delays from the sender's clock to this broker's, so that clock skew does not
    // change their length.
    const differenceMs = served.wallMs() - sentAtMs;
    const records = requested.map(({ isDelay, dueMs, ...record }, at) => ({
      ...record,
      owner: owners?.[at],
      dueMs: isDelay ? Math.max(0, dueMs + differenceMs) : dueMs,
    }));
    return send<'accept'>(served, { type: 'accept', destination, records, forwarded });
  },
  forward: async (served, { origin, records, maxWaiting, ...request }) => {
    const destination = { ...request.destination, origin };
    const producerId = served.shard?.producerIdOf(destination) ?? (await served.newProducerId());
    if (isFailure(producerId)) return producerId;
    return (
      served.rejection() ??
      send<'forward'>(served, { type: 'forward', destination, records, producerId, maxWaiting })
    );
  },
  list: (served, { destination, fromOffset, maxCount }) => {
    const records = served.shard?.list(destination, fromOffset, Math.min(maxCount, MAX_LISTED)) ?? [];
    return Promise.resolve({ records: records.map(withOffset), owners: records.map(({ owner }) => owner) });
  },
  read: async (served, { destination, offset }) => {
    const waiting = served.shard?.find(destination, offset);
    if (waiting === undefined)
      return { isWaiting: false, leaderEpoch: -1, dueMs: 0, payload: new Uint8Array(0) };
    const payload = await served.payloadOf(waiting);
    return isFailure(payload)
      ? payload
      : { isWaiting: true, leaderEpoch: waiting.leaderEpoch, dueMs: waiting.dueMs, payload };
  },
  count: ({ shard }, { destination }) =>
    Promise.resolve({ ...shard!.count(destination), producerId: shard!.producerId ?? (-1 as ProducerId) }),
  cancel: (served, request) => send<'cancel'>(served, { type: 'cancel', ...request }),
  locate: (served, request) => send<'locate'>(served, { type: 'locate', ...request }),
  reschedule: async (served, request) => {
    const waiting = served.shard?.find(request.destination, request.offset);
    const { offset, requester } = request;
    // The shard checks the owner, too. Checking here already keeps other users from making the broker read
    // the record.
    const denied =
      waiting &&
      requester &&
      (checkOwner(requester, waiting.owner, `scheduled record ${offset}`) ??
        served.chargeMove(waiting, requester.caller));
    if (denied !== undefined) return denied;
    if (waiting?.dueMs === HELD_DUE_MS)
      return failure(
        'INVALID_REQUEST',
        `record ${offset} is a job that waits for its children, so it can only be cancelled`,
      );
    const payload = waiting === undefined ? new Uint8Array(0) : await served.payloadOf(waiting);
    if (isFailure(payload)) return payload;
    const expired = waiting && checkExpiration(decodePayload(payload).headers, request.dueMs);
    if (expired !== undefined) return expired;
    return send<'reschedule'>(served, { type: 'reschedule', ...request, payload });
  },
  release: async (served, { token, rejection, ...request }) => {
    const waiting = served.shard?.find(request.destination, request.offset);
    const stored = waiting && (await served.payloadOf(waiting));
    if (isFailure(stored)) return stored;
    const content = stored && decodePayload(stored);
    if (content !== undefined && flowTokenOf(content.headers) !== token) return { result: 'OTHER_RECORD' };
    // The record is not waiting now, but may arrive before the shard handles the request. Send `locate`,
    // because `reschedule` would then overwrite its payload.
    if (content === undefined) return send<'locate'>(served, { type: 'locate', ...request });
    const payload = encodePayload({
      ...content,
      headers: [...content.headers, ...jobOptionHeaders({ rejection })],
    });
    return send<'reschedule'>(served, { type: 'reschedule', ...request, dueMs: 0, payload });
  },
  listRecurring: async (served, { destination, name }) => {
    const all = served.shard?.listRecurring(destination) ?? [];
    const found = all.filter((record) => record.name === (name ?? record.name));
    const records = found.map((record) => {
      const pause = served.pauseReason(destination, record);
      const pauseReason = pause && `${pause.error}: ${pause.message}`;
      return { ...record, lastMs: record.lastMs, owner: record.owner?.principal, pauseReason };
    });
    const payload = name === undefined ? undefined : found[0] && (await served.payloadOf(found[0]));
    return isFailure(payload) ? payload : { records, payload };
  },
  repeat: async (served, request) => {
    const { destination, name, payload } = request;
    const known = served.shard?.listRecurring(destination).find((each) => each.name === name);
    const stored = known?.sizeBytes === payload.length ? await served.payloadOf(known) : undefined;
    // If the stored payload cannot be read, it counts as different and is replaced.
    const isSame = stored instanceof Uint8Array && stored.every((byte, at) => byte === payload[at]);
    const samePayloadAt = isSame ? known?.storedAt : undefined;
    return send<'repeat'>(served, { type: 'repeat', ...request, samePayloadAt });
  },
  cancelRecurring: (served, request) =>
    send<'cancelRecurring'>(served, { type: 'cancelRecurring', ...request }),
  listJobs: async (served, { destination, fromOffset }) => {
    const accepted = await committedPosition(served, destination);
    const { shard } = served;
    if (isFailure(accepted) || shard === undefined) return isFailure(accepted) ? accepted : RESIGNED;
    let sizeBytes = 0;
    const page = shard
      .list(destination, fromOffset, MAX_LISTED)
      .filter((record, at) => (sizeBytes += record.sizeBytes) <= MAX_LISTED_BYTES || at === 0);
    const records = [...page, ...shard.delivering(destination)];
    const payloads = await served.payloads(records.map(({ storedAt }) => storedAt));
    if (isFailure(payloads)) return payloads;
    const jobs = records.flatMap(({ offset }, at) => {
      const job = jobHeaders(decodePayload(payloads[at]!).headers);
      return job === undefined ? [] : [{ ...job, offset: offset as Offset }];
    });
    // Wait until the listed state is committed. A record that is missing from the list could come back if its
    // cancellation is reverted.
    const confirmed = await committedPosition(served, destination);
    const nextOffset = (page.length === 0 ? -1 : page.at(-1)!.offset + 1) as Offset;
    return isFailure(confirmed) ? confirmed : { jobs, nextOffset, accepted };
  },
  areWaiting: async (served, { destination, offsets }) => {
    const accepted = await committedPosition(served, destination);
    const { shard } = served;
    if (isFailure(accepted) || shard === undefined) return isFailure(accepted) ? accepted : RESIGNED;
    const delivering = new Map(shard.delivering(destination).map((record) => [record.offset, record]));
    const leaderEpochs = offsets.map(
      (offset) => (shard.find(destination, offset) ?? delivering.get(offset))?.leaderEpoch,
    );
    const confirmed = leaderEpochs.includes(undefined)
      ? await committedPosition(served, destination)
      : accepted;
    return isFailure(confirmed) ? confirmed : { leaderEpochs, accepted };
  },
};

const RESIGNED = failure('NOT_COORDINATOR');

/** Resolves with the offset of the last accepted control record when the state of the shard is committed. */
async function committedPosition(
  served: CoordinatedSchedules,
  destination: TopicIdPartition,
): Promise<Offset | Failure> {
  const response = await send<'accept'>(served, { type: 'accept', destination, records: [] });
  return response.ok ? response.accepted.offset : response;
}

async function send<T extends Request['type']>(
  served: CoordinatedSchedules,
  request: WithoutRequestId<Extract<Request, { readonly type: T }>>,
): Promise<ResponseTo<T>> {
  const requested = request as unknown as WithoutRequestId<Request>;
  return (await served.send(requested).response) as ResponseTo<T>;
}

const withOffset = ({
  offset,
  leaderEpoch,
  dueMs,
  sizeBytes,
}: WaitingRecord): ScheduleCallResponse<'list'>['records'][number] => ({
  offset: offset as never,
  leaderEpoch,
  dueMs,
  sizeBytes,
});
