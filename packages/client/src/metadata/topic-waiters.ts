// The calls that wait until the metadata has a topic or partition. A wait ends before its timeout if brokers
// refuse the topic, or still report it as unknown after `unknown.topic.timeout.ms`.
import type { Clock, TidemarkError, Timer } from '@tidemark/core';
import { type clusterService, errorFromDetail, type ResponseOf } from '@tidemark/grpc';
import type { TopicInfo, TopicPartition } from './cluster-info.ts';
import type { TopicMetadataCache, TopicMetadataResponse } from './topic-metadata-cache.ts';

interface TopicWaitersOptions {
  readonly clock: Clock;
  readonly cache: TopicMetadataCache;
  readonly unknownTopicTimeoutMs: number;
  readonly missingError: (wanted: TopicPartition, waitedMs: number) => TidemarkError;
}

interface Waiter {
  readonly topic: string;
  /** Lowest partition number that must exist; -1 to accept any partition count. */
  readonly partition: number;
  readonly resolve: (info: TopicInfo) => void;
  readonly reject: (error: Error) => void;
  readonly timers: readonly Timer[];
  /** A broker queried after the wait began has responded that the topic does not exist. */
  isUnknown: boolean;
  /** `unknownTopicTimeoutMs` have elapsed. */
  isLate: boolean;
}

export class TopicWaiters {
  readonly #options: TopicWaitersOptions;
  readonly #waiters = new Set<Waiter>();

  constructor(options: TopicWaitersOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#waiters.size;
  }

  get topics(): string[] {
    return Array.from(this.#waiters, ({ topic }) => topic);
  }

  /** The caller requests the metadata. Partition -1 waits only for the topic. */
  wait(name: string, partition: number, timeoutMs: number): Promise<TopicInfo> {
    return new Promise((resolve, reject) => {
      const { clock, unknownTopicTimeoutMs } = this.#options;
      const timeout = clock.setTimer(timeoutMs, () => {
        this.#endWait(waiter);
        reject(this.#options.missingError({ topic: name, partition }, timeoutMs));
      });
      const late = clock.setTimer(unknownTopicTimeoutMs, () => {
        waiter.isLate = true;
        this.settle();
      });
      const timers = [timeout, late];
      const waiter: Waiter = {
        topic: name,
        partition,
        resolve,
        reject,
        timers,
        isUnknown: false,
        isLate: false,
      };
      this.#waiters.add(waiter);
    });
  }

  /**
   * Call this before a refresh is sent, and pass its response to the returned function. Only a request that
   * was sent after a wait began can prove that its topic is unknown.
   */
  beginRequest(): (response: ResponseOf<typeof clusterService.GetMetadata>) => void {
    const waiting = [...this.#waiters];
    return ({ brokers, topics }) => {
      // A broker that reports no brokers has not loaded the cluster's metadata yet.
      if (brokers.length === 0) return;
      const isPresent = ({ error }: TopicMetadataResponse): boolean =>
        errorFromDetail(error)?.error !== 'UNKNOWN_TOPIC_OR_PARTITION';
      const existing = new Set(topics.filter(isPresent).map(({ name }) => name));
      for (const waiter of waiting) waiter.isUnknown = !existing.has(waiter.topic);
    };
  }

  /** Ends the waits whose outcome the cache now shows. */
  settle(): void {
    for (const waiter of this.#waiters) {
      const { topic, partition } = waiter;
      const info = this.#options.cache.get(topic);
      const error = this.#options.cache.error(topic);
      const isPresent = info !== undefined && partition < info.partitions.length;
      const isUnknown =
        waiter.isLate && waiter.isUnknown && error?.error === 'UNKNOWN_TOPIC_OR_PARTITION' && !isPresent;
      if (!isPresent && !isUnknown && (error === undefined || error.retriable)) continue;
      this.#endWait(waiter);
      if (isPresent) waiter.resolve(info);
      else if (isUnknown)
        waiter.reject(this.#options.missingError(waiter, this.#options.unknownTopicTimeoutMs));
      else waiter.reject(error!);
    }
  }

  fail(error: TidemarkError): void {
    for (const waiter of this.#waiters) {
      this.#endWait(waiter);
      waiter.reject(error);
    }
  }

  #endWait(waiter: Waiter): void {
    this.#waiters.delete(waiter);
    for (const timer of waiter.timers) timer.cancel();
  }
}
