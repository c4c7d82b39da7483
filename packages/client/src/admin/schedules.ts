// Implements `Admin.schedules`, which manages records that are delivered later. Requests go to the
// partition's leader, except that `listAll` asks all brokers.
import { Buffer } from 'node:buffer';
import { inspect } from 'node:util';
import { TidemarkError } from '@tidemark/core';
import { scheduleService, throwFromDetail } from '@tidemark/grpc';
import type {
  ListSchedulesResponseOutput,
  RecurringRecordOutput,
  WaitingRecordOutput,
  ScheduleChangeOutput,
  ScheduleContent,
  ScheduleContentOutput,
} from '@tidemark/messages';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import { recordHeaders, type HeadersInput } from '../producer/producer-record.ts';
import type { AdminSettings } from '../settings/admin-settings.ts';
import type { UnreachableBroker } from './admin-types.ts';
import type { AllBrokersCall } from './call-all-brokers.ts';

/** A record that waits for its delivery. */
export interface ScheduledRecord extends TopicPartition {
  readonly topicId: string;
  /** The offset and the leader epoch are those in the receipt of the producer. */
  readonly offset: number;
  readonly leaderEpoch: number;
  /** In milliseconds since the Unix epoch. */
  readonly deliverAtMs: number;
  /** Size of key, value and headers. */
  readonly sizeBytes: number;
  /** The principal of the producer, such as `User:ann`. */
  readonly owner: string | undefined;
  /** The key, value and headers. Present only if they were requested with `includeContent`. */
  readonly content?: ScheduledContent;
}

export interface ScheduledContent {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

export interface ListScheduledOptions {
  /** The offset at which the list begins. Default: 0. */
  readonly fromOffset?: number;
  /** Maximum number of records to list, up to 1000 (the default). */
  readonly maxCount?: number;
  /**
   * Also returns keys, values and headers. Default: false. A very large record is listed without its content;
   * request that record alone to get it.
   */
  readonly includeContent?: boolean;
}

export interface ScheduledRecordId extends TopicPartition {
  /**
   * The topic ID from the producer's receipt or from a listed record. If it is omitted, the offset can refer
   * to a record in a newer topic with the same name.
   */
  readonly topicId?: string | undefined;
  readonly offset: number;
  /**
   * The leader epoch from the producer's receipt or from a listed record. If it is omitted, the offset can
   * refer to a different record after a restore or an unclean election.
   */
  readonly leaderEpoch?: number | undefined;
}

/**
 * The result of cancelling a scheduled record:
 * - CANCELLED: the record will not be delivered.
 * - ALREADY_DELIVERED: the record was delivered, or was never scheduled.
 * - NOT_FOUND: there is no such record, its transaction was aborted, or its topic was deleted.
 * - NOT_WAITING: the record is not waiting, and the broker no longer knows whether it was delivered.
 */
export type CancelOutcome = 'CANCELLED' | 'ALREADY_DELIVERED' | 'NOT_FOUND' | 'NOT_WAITING';
/**
 * The result of rescheduling a record. Here, CANCELLED means that the record was cancelled earlier and stays
 * cancelled.
 */
export type RescheduleOutcome = 'RESCHEDULED' | CancelOutcome;

export interface NewRecurringRecord extends TopicPartition {
  /** Unique in the partition, 1 to 249 characters. */
  readonly name: string;
  /**
   * Unix cron with five fields, such as `30 7 * * MON-FRI` or `@daily`, or Quartz cron with six or seven,
   * such as `0 30 7 ? * MON-FRI`.
   */
  readonly cron: string;
  /** An IANA name, such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string;
  readonly key?: Uint8Array | string | null;
  readonly value?: Uint8Array | string | null;
  readonly headers?: HeadersInput;
}

export interface RecurringRecord extends TopicPartition {
  readonly name: string;
  readonly cron: string;
  readonly timeZone: string;
  /** In milliseconds since the Unix epoch. */
  readonly nextAtMs: number;
  /**
   * When it was last delivered, in milliseconds since the Unix epoch. Undefined before its first delivery.
   */
  readonly lastAtMs: number | undefined;
  /** The principal that has put the record. */
  readonly owner: string | undefined;
  /**
   * Why deliveries are paused, as `ERROR_NAME: message`, or undefined if they are not paused. Deliveries
   * resume when the cause is gone.
   */
  readonly pauseReason: string | undefined;
  /** The key, value and headers. Only `getRecurring` returns them. */
  readonly content?: ScheduledContent;
}

export interface ListAllSchedulesOptions {
  /** Lists only records whose topic or name contains this text, ignoring case. */
  readonly filter?: string;
  /** Maximum number of recurring records to list, up to 1000 (the default). */
  readonly maxRecurring?: number;
  /** Maximum number of waiting scheduled records to list, up to 1000 (the default). */
  readonly maxWaiting?: number;
  /** Timeout for the request to each broker, in ms. Default: `request.timeout.ms`. */
  readonly timeoutMs?: number;
}

export interface ScheduleList {
  /** Paused records first, then by topic, partition and name. */
  readonly recurring: readonly RecurringRecord[];
  /** The scheduled records that wait for delivery, sorted by delivery time. */
  readonly waiting: readonly ScheduledRecord[];
  /** The total number of matching recurring records, including those cut off by `maxRecurring`. */
  readonly recurringCount: number;
  /** The total number of matching waiting records, including those cut off by `maxWaiting`. */
  readonly waitingCount: number;
  /** Brokers that failed to respond or reported an error. Their records may be missing. */
  readonly incomplete: readonly UnreachableBroker[];
}

/**
 * Maximum number of records that one broker lists. The merged list has the same limit, because a longer list
 * could have gaps.
 */
const MAX_LISTED = 1_000;
/**
 * Number of partitions that `listRecurring` requests at once. It bounds the response size, since each
 * partition can have 1,000 recurring records.
 */
const PARTITIONS_PER_CALL = 32;
const ID_FIELDS = ['topic', 'partition', 'offset'] as const;

/**
 * Manages scheduled and recurring records. Calls reject with UNKNOWN_TOPIC_OR_PARTITION if the partition does
 * not exist, and with the errors of every `Admin` call.
 *
 * @example
 * const receipt = await producer.send({ topic: 'reminders', value: 'call Ann', delayMs: 60_000 });
 * await admin.schedules.cancel(receipt);
 */
export class ScheduleCalls {
  readonly #calls: LeaderCalls;
  readonly #settings: AdminSettings;
  readonly #callAll: AllBrokersCall;
  readonly #namespace: string;

  /** @internal */
  constructor(calls: LeaderCalls, settings: AdminSettings, callAll: AllBrokersCall, namespace = '') {
    this.#calls = calls;
    this.#settings = settings;
    this.#callAll = callAll;
    this.#namespace = namespace;
  }

  /**
   * Lists the records of all topics that the client may read, with one request to each broker. A record that
   * was just produced can be missing.
   */
  async listAll({
    filter = '',
    maxRecurring = MAX_LISTED,
    maxWaiting = MAX_LISTED,
    timeoutMs = this.#settings.requestTimeoutMs,
  }: ListAllSchedulesOptions = {}): Promise<ScheduleList> {
    const request = {
      filter,
      namespace: this.#namespace,
      maxRecurring: Math.min(maxRecurring, MAX_LISTED),
      maxWaiting: Math.min(maxWaiting, MAX_LISTED),
    };
    const responses: ListSchedulesResponseOutput[] = [];
    const incomplete = await this.#callAll(async (channel) => {
      const response = await channel.unary(scheduleService.ListSchedules, request, { timeoutMs });
      responses.push(response);
      throwFromDetail(response.error);
    });
    // The sorts need no tie-breaker within a partition: all its records come from one broker, and a stable
    // sort keeps their order.
    return {
      recurring: responses
        .flatMap(({ recurring }) => recurring.map((each) => recurringOf(each, each.record!)))
        .sort(
          (one, other) =>
            Number(one.pauseReason === undefined) - Number(other.pauseReason === undefined) ||
            byPartition(one, other),
        )
        .slice(0, request.maxRecurring),
      waiting: responses
        .flatMap(({ waiting }) => waiting.map((each) => waitingOf(each, each.record!)))
        .sort((one, other) => one.deliverAtMs - other.deliverAtMs || byPartition(one, other))
        .slice(0, request.maxWaiting),
      recurringCount: responses.reduce((sum, { recurringCount }) => sum + recurringCount, 0),
      waitingCount: responses.reduce((sum, { waitingCount }) => sum + waitingCount, 0),
      incomplete,
    };
  }

  /**
   * Lists the waiting records of a partition in the order of their offsets. There are none if `topicId` is
   * that of a deleted topic.
   */
  async list(
    place: Omit<ScheduledRecordId, 'leaderEpoch' | 'offset'>,
    { fromOffset = 0, maxCount = 0, includeContent = false }: ListScheduledOptions = {},
  ): Promise<readonly ScheduledRecord[]> {
    const { topic, topicId = '', partition } = withFields(place, ['topic', 'partition']);
    const partitions = [{ topic, topicId, partition, fromOffset }];
    const [response] = await this.#calls.call(
      [{ topic, partition }],
      (channel, _group, timeoutMs) =>
        channel.unary(
          scheduleService.ListScheduledRecords,
          { partitions, maxCount, includeContent },
          { timeoutMs },
        ),
      this.#settings.apiTimeoutMs,
    );
    return response!.records.map((record) => waitingOf(response!, record));
  }

  /**
   * Prevents the delivery of a record. `id` can be the receipt of the producer. A repeated call has the same
   * result, or NOT_WAITING much later. Rejects with TOPIC_AUTHORIZATION_FAILED unless the caller owns the
   * record or may delete the records of the topic.
   */
  async cancel(id: ScheduledRecordId): Promise<CancelOutcome> {
    const { topic, topicId = '', partition, offset, leaderEpoch = -1 } = withFields(id, ID_FIELDS);
    const records = [{ topic, topicId, partition, offset, leaderEpoch }];
    return this.#change<CancelOutcome>({ topic, partition }, (channel, _group, timeoutMs) =>
      channel.unary(scheduleService.CancelScheduledRecords, { records }, { timeoutMs }),
    );
  }

  /**
   * Changes when a record is delivered. `deliverAtMs`: in milliseconds since the Unix epoch. A time in the
   * past means now. Rejects with INVALID_REQUEST for an invalid time. Needs the same permission as `cancel`.
   */
  async reschedule(id: ScheduledRecordId, deliverAtMs: number): Promise<RescheduleOutcome> {
    const { topic, topicId = '', partition, offset, leaderEpoch = -1 } = withFields(id, ID_FIELDS);
    const records = [{ topic, topicId, partition, offset, leaderEpoch, deliverAtMs }];
    return this.#change<RescheduleOutcome>({ topic, partition }, (channel, _group, timeoutMs) =>
      channel.unary(scheduleService.RescheduleRecords, { records }, { timeoutMs }),
    );
  }

  /**
   * Lists the recurring records of one or more partitions, each with its next delivery time in milliseconds
   * since the Unix epoch.
   */
  async listRecurring(
    partitions: TopicPartition | readonly TopicPartition[],
  ): Promise<readonly RecurringRecord[]> {
    const all = [partitions].flat();
    const pages: (readonly RecurringRecord[])[] = [];
    for (let at = 0; at < all.length; at += PARTITIONS_PER_CALL)
      pages.push(await this.#recurring(all.slice(at, at + PARTITIONS_PER_CALL), ''));
    return pages.flat();
  }

  /** The recurring record with this name, including its content. Undefined if the partition has none. */
  async getRecurring(
    partition: TopicPartition,
    name: string,
  ): Promise<(RecurringRecord & { readonly content: ScheduledContent }) | undefined> {
    const record = (await this.#recurring([partition], name)).find((each) => each.name === name);
    return record && { ...record, content: record.content! };
  }

  /**
   * Adds a record that is delivered each time the cron expression matches, or replaces the one with the same
   * name. An unchanged record keeps its next time, and a time that is due is never dropped. Resolves with the
   * next time, in milliseconds since the Unix epoch. Rejects with INVALID_REQUEST if the expression is
   * invalid or never matches.
   */
  async putRecurring(
    record: NewRecurringRecord,
    { timeoutMs: totalMs = this.#settings.apiTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<number> {
    const { topic, partition, name, cron, timeZone = '', key, value, headers } = record;
    const content: ScheduleContent = {
      ...(key == null ? {} : { key: Buffer.from(key) }),
      ...(value == null ? {} : { value: Buffer.from(value) }),
      headers: recordHeaders(headers).map((each) =>
        each.value === null ? { key: each.key } : { key: each.key, value: Buffer.from(each.value) },
      ),
    };
    const records = [{ topic, partition, name, cron, timeZone, content }];
    const [response] = await this.#calls.call(
      [{ topic, partition }],
      (channel, _group, timeoutMs) =>
        channel.unary(scheduleService.PutRecurringRecords, { records }, { timeoutMs }),
      totalMs,
    );
    return response!.nextAtMs;
  }

  /**
   * Removes the recurring record with this name. Resolves with NOT_FOUND if the partition has none. Needs the
   * same permission as `cancel`.
   */
  async cancelRecurring(
    { topic, partition }: TopicPartition,
    name: string,
  ): Promise<'CANCELLED' | 'NOT_FOUND'> {
    const records = [{ topic, partition, name }];
    return this.#change<'CANCELLED' | 'NOT_FOUND'>({ topic, partition }, (channel, _group, timeoutMs) =>
      channel.unary(scheduleService.CancelRecurringRecords, { records }, { timeoutMs }),
    );
  }

  async #recurring(partitions: readonly TopicPartition[], name: string): Promise<readonly RecurringRecord[]> {
    const results = await this.#calls.call(
      partitions.map(({ topic, partition }) => ({ topic, partition })),
      (channel, led, timeoutMs) =>
        channel.unary(scheduleService.ListRecurringRecords, { partitions: [...led], name }, { timeoutMs }),
      this.#settings.apiTimeoutMs,
    );
    return results.flatMap((result) => result.records.map((record) => recurringOf(result, record)));
  }

  async #change<Outcome extends string>(
    partition: TopicPartition,
    request: Parameters<LeaderCalls['call']>[1],
  ): Promise<Outcome> {
    const [response] = await this.#calls.call([partition], request, this.#settings.apiTimeoutMs);
    return (response as unknown as ScheduleChangeOutput).result as Outcome;
  }
}

/**
 * Returns `given`, or throws INVALID_REQUEST if it lacks one of the fields. JavaScript callers may pass
 * anything, such as the `TOPIC:PARTITION:OFFSET` string of the command line.
 */
function withFields<T extends object>(given: T, fields: readonly (keyof T & string)[]): T {
  if (fields.every((field) => (given as T | undefined)?.[field] !== undefined)) return given;
  const text = `the argument is ${inspect(given)}; pass an object with { ${fields.join(', ')} }, such as the receipt of send()`;
  throw new TidemarkError('INVALID_REQUEST', text);
}

const byPartition = (one: TopicPartition, other: TopicPartition): number =>
  one.topic === other.topic ? one.partition - other.partition : one.topic < other.topic ? -1 : 1;

const waitingOf = (
  { topic, partition, topicId }: TopicPartition & { readonly topicId: string },
  { offset, leaderEpoch, deliverAtMs, sizeBytes, owner, content }: WaitingRecordOutput,
): ScheduledRecord => ({
  topic,
  partition,
  offset,
  leaderEpoch,
  deliverAtMs,
  sizeBytes,
  topicId,
  owner: owner || undefined,
  ...(content === null ? {} : { content: contentOf(content) }),
});

const recurringOf = (
  { topic, partition }: TopicPartition,
  { lastAtMs, owner, pauseReason, content, ...schedule }: RecurringRecordOutput,
): RecurringRecord => ({
  topic,
  partition,
  ...schedule,
  lastAtMs: lastAtMs || undefined,
  owner: owner || undefined,
  pauseReason: pauseReason || undefined,
  ...(content === null ? {} : { content: contentOf(content) }),
});

const contentOf = ({ key, value, headers }: ScheduleContentOutput): ScheduledContent => ({
  key: key ?? null,
  value: value ?? null,
  headers: headers.map((header) => ({ key: header.key, value: header.value ?? null })),
});
