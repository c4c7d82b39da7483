// What a worker of `Topic.process` knows of its partitions: attempts, suspects and backoffs.
//
// Contract: the state of a partition ends with its assignment, and with its topic. Only the note in the
// committed offset outlasts it; see group/retry-state.ts.
import type { Clock } from '@tidemark/core';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { Consumer } from '../consumer/consumer.ts';
import { topicPartitionKey } from '../group/assignment.ts';
import type { OffsetToCommit } from '../group/offset-commits.ts';
import { RetryState } from '../group/retry-state.ts';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { BASE_ROUND_RECORDS } from './round-size.ts';

export type SourceRecord = ConsumerRecord<string, Uint8Array>;

export interface ProcessedPartition extends TopicPartition {
  /** See `Consumer.ownershipEpoch`. */
  readonly ownershipEpoch: object | undefined;
  /** Commits name it, so that the group rejects them if the topic was created again meanwhile. */
  readonly topicId: string;
  readonly retries: RetryState;
  isGuarded: boolean;
  hasEnded: boolean;
  /** The error of the last failed attempt. */
  failure: { readonly offset: number; readonly error: unknown } | undefined;
  /** The last offset that is committed record by record, to find the record whose writes a broker rejects. */
  singleTo: number;
}

/** Returns the commit of `offset` with the partition's note. */
export function notedOffset(
  { topic, topicId, partition, retries }: ProcessedPartition,
  offset: number,
  leaderEpoch?: number,
): OffsetToCommit {
  return {
    topic,
    partition,
    offset,
    leaderEpoch,
    metadata: retries.metadataAt(offset),
    sourceTopicId: topicId,
  };
}

export class ProcessedPartitions {
  readonly #consumer: Consumer<string>;
  readonly #clock: Clock;
  readonly #owner: string;
  readonly #partitions = new Map<string, ProcessedPartition>();
  readonly #pausedUntilMs = new Map<ProcessedPartition, number>();

  /** `owner` identifies the worker in its notes. */
  constructor(consumer: Consumer<string>, clock: Clock, owner: string) {
    this.#consumer = consumer;
    this.#clock = clock;
    this.#owner = owner;
  }

  /**
   * Returns the polled records by partition, in their order. A new partition takes over the note of its
   * previous owner, and is paused and left out if its first record is not due yet.
   */
  async adopt(records: readonly SourceRecord[]): Promise<Map<ProcessedPartition, SourceRecord[]>> {
    const lists = groupByPartition(records);
    const firsts = lists.map(([first]) => first!);
    const partitions = firsts.map((first) => this.#find(first));
    const unknown = firsts.filter((_, at) => partitions[at] === undefined);
    const epochs = unknown.map((first) => this.#consumer.ownershipEpoch(first));
    const committed = unknown.length === 0 ? [] : await this.#consumer.committed(unknown);
    for (const [at, first] of unknown.entries()) {
      // The partition may have been lost during the lookup.
      if (epochs[at] !== undefined && epochs[at] === this.#consumer.ownershipEpoch(first))
        this.#add(first, new RetryState(this.#owner, committed[at], BASE_ROUND_RECORDS));
    }
    const due = new Map<ProcessedPartition, SourceRecord[]>();
    for (const [at, first] of firsts.entries()) {
      const partition = this.#find(first);
      if (partition !== undefined && !this.#pausedUntilMs.has(partition)) due.set(partition, lists[at]!);
    }
    return due;
  }

  /** Lets a later poll return the records from `offset` on again, unless their partition has ended. */
  rewind(partition: ProcessedPartition, offset: number): void {
    if (this.#find(partition) === partition) this.#consumer.seekInTopic(partition, offset);
  }

  pause(partition: ProcessedPartition, delayMs: number): void {
    this.#consumer.pause([partition]);
    this.#pausedUntilMs.set(partition, this.#clock.monotonicMs() + delayMs);
  }

  /** Resumes the partitions whose backoff has ended. Returns the time until the next one ends, in ms. */
  resumeDue(): number {
    const nowMs = this.#clock.monotonicMs();
    let waitMs = Infinity;
    for (const [partition, untilMs] of this.#pausedUntilMs) {
      if (this.#find(partition) !== partition) continue;
      if (untilMs > nowMs) waitMs = Math.min(waitMs, untilMs - nowMs);
      else this.#resume(partition);
    }
    return waitMs;
  }

  /** Ends the state of partitions that the worker has lost. Returns those that had any. */
  end(partitions: readonly TopicPartition[]): ProcessedPartition[] {
    const ended = partitions.flatMap((at) => this.#partitions.get(topicPartitionKey(at)) ?? []);
    for (const partition of ended) {
      partition.hasEnded = true;
      this.#partitions.delete(topicPartitionKey(partition));
      this.#pausedUntilMs.delete(partition);
    }
    return ended;
  }

  /**
   * Ends the state of revoked partitions, and removes their guards and begun attempts, so that the next owner
   * does not assume a crash. The offsets are read again, because a commit may have had an unknown outcome.
   */
  async handOver(partitions: readonly TopicPartition[], timeoutMs: number): Promise<void> {
    const ended = this.end(partitions);
    if (ended.length === 0) return;
    const offsets = (await this.#consumer.committed(ended)).flatMap((committed) => {
      const retries = new RetryState(this.#owner, committed);
      if (committed === undefined || !retries.release()) return [];
      return [{ ...committed, metadata: retries.metadataAt(committed.offset) }];
    });
    await this.#consumer.commit(offsets, { timeoutMs });
  }

  /** The consumer can move to a recreated topic without a rebalance, and keeps its partitions paused. */
  #find(at: TopicPartition): ProcessedPartition | undefined {
    const partition = this.#partitions.get(topicPartitionKey(at));
    const epoch = this.#consumer.ownershipEpoch(at);
    if (partition === undefined) return undefined;
    // After `seekToCommitted`, the consumer does not know the topic's ID for a while.
    const topicId = this.#consumer.topicId(at) || partition.topicId;
    if (partition.ownershipEpoch === epoch && partition.topicId === topicId) return partition;
    if (epoch !== undefined && this.#pausedUntilMs.has(partition)) this.#resume(partition);
    this.end([at]);
    return undefined;
  }

  #add(first: SourceRecord, retries: RetryState): void {
    const { topic, partition, offset } = first;
    const ownershipEpoch = this.#consumer.ownershipEpoch(first);
    const state = { isGuarded: false, hasEnded: false, failure: undefined, singleTo: -1 };
    const added = {
      topic,
      topicId: this.#consumer.topicId(first),
      partition,
      ownershipEpoch,
      retries,
      ...state,
    };
    this.#partitions.set(topicPartitionKey(first), added);
    const delayMs = retries.remainingDelayMs(offset, this.#clock.wallMs());
    if (delayMs <= 0) return;
    this.pause(added, delayMs);
    this.rewind(added, offset);
  }

  #resume(partition: ProcessedPartition): void {
    this.#pausedUntilMs.delete(partition);
    this.#consumer.resume([partition]);
  }
}

function groupByPartition(records: readonly SourceRecord[]): SourceRecord[][] {
  const lists = new Map<string, SourceRecord[]>();
  let list: SourceRecord[] = [];
  for (const record of records) {
    // A poll returns runs of records, so most records need no lookup.
    if (list[0]?.partition !== record.partition || list[0].topic !== record.topic) {
      const key = topicPartitionKey(record);
      lists.set(key, (list = lists.get(key) ?? []));
    }
    list.push(record);
  }
  return [...lists.values()];
}
