// Drives a shard like the runtime, with `__schedules` and the log of one partition in memory. Records pass
// through their codec. A delivery waits in `deliveries` until the test carries it out.

import {
  decodeUtf8,
  type EncodedRecord,
  encodeUtf8,
  type ErrorName,
  failedReplies,
  failure,
  invariant,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type ProducerId,
  type RequestId,
  type ShardTime,
  type TopicId,
  type TopicIdPartition,
} from '@tidemark/core';
import {
  decodeScheduleRecord,
  ScheduleShard,
  type ScheduledDelivery,
  type RecurringPause,
  type RecurringRecord,
  type ScheduledRecord,
  type ScheduleOutput,
  type ScheduleRecord,
  type ScheduleReply,
  type ScheduleRequest,
  type ScheduleSettings,
} from '@tidemark/schedule';

export const orders: TopicIdPartition = {
  topicId: 'AAAAAAAAAAAAAAAAAAAAAQ' as TopicId,
  partition: 3 as PartitionIndex,
};
export const START_MS = 1_700_000_000_000;
export const LIMITS: ScheduleSettings = {
  aheadMs: 0,
  maxDeliveryBytes: 1_000,
  maxDeliveryRecords: 5,
};

type Response = ScheduleReply['response'];
type Unnumbered<R> = R extends unknown ? Omit<R, 'requestId'> : never;

export interface Appended {
  readonly text: string;
  readonly dueMs: number;
  readonly atMs: number;
}

/** Recognizes duplicates as the log of a topic does: by the last five batches of the producer. */
export class TopicLog {
  readonly records: Appended[] = [];
  #epoch = -1;
  #next = 0;
  #last: number[] = [];

  append(delivery: ScheduledDelivery, records: readonly Appended[]): 'appended' | 'duplicate' | ErrorName {
    const { producerEpoch, baseSequence } = delivery;
    if (producerEpoch < this.#epoch) return 'INVALID_PRODUCER_EPOCH';
    if (producerEpoch > this.#epoch) [this.#epoch, this.#next, this.#last] = [producerEpoch, 0, []];
    if (this.#last.includes(baseSequence)) return 'duplicate';
    if (baseSequence !== this.#next) return 'OUT_OF_ORDER_SEQUENCE_NUMBER';
    this.records.push(...records);
    this.#next += records.length;
    this.#last = [...this.#last, baseSequence].slice(-5);
    return 'appended';
  }

  /** An unclean election: the last `count` records are lost, and what the log knew about their producer. */
  lose(count: number): void {
    this.records.splice(-count);
    this.#next -= count;
    this.#last = [];
  }
}

interface Stored extends EncodedRecord {
  readonly offset: number;
}

export class Schedules {
  stored: Stored[];
  readonly topic: TopicLog;
  readonly deliveries: ScheduledDelivery[] = [];
  readonly shard: ScheduleShard;
  nowMs: number;
  nextDeadlineMs = Infinity;
  /** Whether the high watermark advances with each write. */
  commitsAtOnce = true;
  /** Whether the log rejects writes. */
  isFull = false;
  /** Decides on due recurring records. */
  pauseOf: (record: RecurringRecord) => RecurringPause | undefined = () => undefined;
  readonly #due: (readonly [TopicIdPartition, RecurringRecord])[] = [];
  #endOffset: number;
  #held: ScheduleOutput[] = [];
  #nextRequestId = 1;
  readonly #responses = new Map<number, Response>();

  constructor(before?: Pick<Schedules, 'stored' | 'topic' | 'nowMs'>, settings = LIMITS) {
    this.stored = [...(before?.stored ?? [])];
    this.topic = before?.topic ?? new TopicLog();
    this.nowMs = before?.nowMs ?? 0;
    this.#endOffset = (this.stored.at(-1)?.offset ?? -1) + 1;
    this.shard = new ScheduleShard(settings, {
      onDeliver: (delivery) => this.deliveries.push(delivery),
      onRecurringDue: (destination, due) => this.#due.push([destination, due]),
    });
    for (const each of this.stored) this.shard.replay(decoded(each), each.offset);
    this.shard.committed(this.#endOffset, this.#time);
    this.#take(this.shard.activate(this.#time));
    this.send({ type: 'useProducer', producerId: 7 as ProducerId });
  }

  /** A new coordinator, which has only the committed records. */
  failedOver(): Schedules {
    const held = this.#held.flatMap(({ records }) => records).length;
    const { topic, nowMs } = this;
    return new Schedules({ topic, nowMs, stored: this.stored.slice(0, this.stored.length - held) });
  }

  /** Keeps the last record of each key, and tombstones only at random. */
  compact(keepsTombstone: () => boolean = () => false): void {
    const last = new Map(this.stored.map(({ key, offset }) => [key.join(), offset]));
    this.stored = this.stored.filter(
      ({ key, value, offset }) => last.get(key.join()) === offset && (value !== null || keepsTombstone()),
    );
  }

  /** Returns undefined while the response is held back. */
  send(request: Unnumbered<ScheduleRequest>): Response | undefined {
    const requestId = this.#nextRequestId++ as RequestId;
    this.#take(this.shard.handle({ ...request, requestId }, this.#time));
    return this.#responses.get(requestId);
  }

  /** Returns the error, or the result. */
  responseText(request: Unnumbered<ScheduleRequest>): string | undefined {
    const response = this.send(request);
    if (response === undefined) return undefined;
    if (!response.ok) return response.error;
    return 'result' in response ? response.result : 'ok';
  }

  accept(...records: readonly ScheduledRecord[]): string | undefined {
    return this.responseText({ type: 'accept', destination: orders, records });
  }

  cancel(offset: number): string | undefined {
    return this.responseText({ type: 'cancel', destination: orders, offset: offset as Offset });
  }

  reschedule(offset: number, dueMs: number, text: string): string | undefined {
    const changes = { offset: offset as Offset, dueMs: START_MS + dueMs, payload: encodeUtf8(text) };
    return this.responseText({ type: 'reschedule', destination: orders, ...changes });
  }

  repeat(name: string, expression: string, text = name): string | undefined {
    const payload = encodeUtf8(text);
    return this.responseText({
      type: 'repeat',
      destination: orders,
      name,
      expression,
      timeZone: 'UTC',
      payload,
    });
  }

  /** Lets time pass in steps, as the runtime calls `tick`. */
  pass(ms: number): void {
    const endMs = this.nowMs + ms;
    while (this.nextDeadlineMs <= endMs) {
      this.nowMs = Math.max(this.nowMs, this.nextDeadlineMs);
      this.#take(this.shard.tick(this.#time));
      for (const [destination, due] of this.#due.splice(0)) {
        this.send({ type: 'admit', destination, record: due, pause: this.pauseOf(due) });
      }
      if (this.commitsAtOnce) this.deliver();
    }
    this.nowMs = endMs;
  }

  /**
   * Carries out all deliveries, again if their end is not committed yet. `isLost`: the coordinator does not
   * learn about it.
   */
  deliver(isLost = false): void {
    for (const delivery of this.deliveries.splice(0)) {
      const { destination, producerEpoch, baseSequence } = delivery;
      const outcome = this.topic.append(
        delivery,
        delivery.records.map((each) => this.#read(each)),
      );
      const type = outcome === 'OUT_OF_ORDER_SEQUENCE_NUMBER' ? 'restartSequence' : 'delivered';
      if (isLost) continue;
      if (this.send({ type, destination, producerEpoch, baseSequence })?.ok !== true)
        this.deliveries.push(delivery);
    }
    if (this.commitsAtOnce && this.deliveries.length > 0) this.deliver(isLost);
  }

  get delivered(): readonly string[] {
    return this.topic.records.map(({ text }) => text);
  }

  commit(): void {
    const held = this.#held;
    this.#held = [];
    this.#end(this.shard.committed(this.#endOffset, this.#time));
    for (const { replies } of held) this.#reply(replies);
  }

  /** The records that are not committed are lost. */
  fail(): void {
    const held = this.#held;
    this.#held = [];
    const lost = held.flatMap(({ records }) => records).length;
    this.stored.length -= lost;
    this.#endOffset -= lost;
    this.shard.revertTo(this.#endOffset);
    const failed = failure('NOT_COORDINATOR');
    for (const { records, replies } of held) {
      this.#reply(failedReplies(replies, failed) as readonly ScheduleReply[]);
      this.#end(this.shard.writeFailed(records, failed, this.#time));
    }
  }

  get #time(): ShardTime {
    return { nowMs: this.nowMs, timestampMs: START_MS + this.nowMs };
  }

  #read({ storedAt, dueMs }: ScheduledDelivery['records'][number]): Appended {
    const stored = this.stored.findLast(({ offset }) => offset === storedAt);
    invariant(stored !== undefined, 'the record is in __schedules', { storedAt });
    const record = decoded(stored);
    invariant(record.type === 'waiting' || record.type === 'recurring', 'the record has a payload');
    return { text: decodeUtf8(record.payload), dueMs: dueMs - START_MS, atMs: this.nowMs };
  }

  #take(output: ScheduleOutput): void {
    this.#end(output);
    if (output.records.length === 0) {
      this.#reply(output.replies);
      return;
    }
    if (this.isFull) {
      const failed = failure('COORDINATOR_NOT_AVAILABLE');
      this.#reply(failedReplies(output.replies, failed) as readonly ScheduleReply[]);
      // The runtime backs off before the next attempt.
      this.shard.writeFailed(output.records, failed, this.#time);
      this.nextDeadlineMs = this.nowMs + 1_000;
      return;
    }
    const added = output.records.map((record, at) => {
      return { ...this.shard.encode(record), offset: this.#endOffset + at };
    });
    this.stored.push(...added);
    this.#endOffset += added.length;
    for (const each of added) this.shard.replay(decoded(each), each.offset);
    this.#held.push(output);
    if (this.commitsAtOnce) this.commit();
  }

  /** Like `DeadlineTimer`, keeps the earliest deadline until it has expired. */
  #end({ nextDeadlineMs }: ScheduleOutput): void {
    const isEnded = this.nextDeadlineMs <= this.nowMs;
    this.nextDeadlineMs = isEnded ? nextDeadlineMs : Math.min(this.nextDeadlineMs, nextDeadlineMs);
  }

  #reply(replies: readonly ScheduleReply[]): void {
    for (const { requestId, response } of replies) this.#responses.set(requestId, response);
  }
}

/** `dueMs`: since `START_MS`. */
export function record(offset: number, dueMs: number, text = `r${offset}`, leaderEpoch = 0): ScheduledRecord {
  return {
    offset: offset as Offset,
    source: { offset: offset as Offset, leaderEpoch: leaderEpoch as LeaderEpoch },
    dueMs: START_MS + dueMs,
    payload: encodeUtf8(text),
  };
}

function decoded({ key, value }: EncodedRecord): ScheduleRecord {
  const result = decodeScheduleRecord(key, value);
  invariant(result.ok, 'a record of our own cannot be read', { result });
  return result.record;
}
