// Holds records for topics and partitions that are missing in the client's metadata. They may have been
// created since the last refresh, so the metadata is refreshed until they appear. Each record waits up to
// max.block.ms, and only for its own partition.
import { TidemarkError, type Clock } from '@tidemark/core';
import type { TopicInfo } from '../metadata/cluster-info.ts';
import type { ClusterMetadata } from '../metadata/cluster-metadata.ts';
import { WaitingRecordQueue, type WaitingRecord } from './waiting-record-queue.ts';

export interface RecordsAwaitingMetadataOptions {
  readonly clock: Clock;
  readonly metadata: Pick<ClusterMetadata, 'topic' | 'waitForTopic' | 'waitForPartition' | 'missingError'>;
  readonly maxBlockMs: number;
  /** `unknown.topic.timeout.ms` */
  readonly unknownTopicTimeoutMs: number;
  /** The topic or partition of some records has appeared. The owner calls `take`. */
  readonly onFound: (info: TopicInfo) => void;
  readonly onFailed: (records: readonly WaitingRecord[], error: TidemarkError) => void;
}

/** Stands for the topic as a whole, whose partition count is unknown. */
const TOPIC = -1;

interface Search {
  readonly topic: string;
  /** `TOPIC`, or the missing partition. */
  readonly partition: number;
  readonly line: WaitingRecordQueue;
}

export class RecordsAwaitingMetadata {
  readonly #options: RecordsAwaitingMetadataOptions;
  readonly #searches = new Map<string, Search>();

  constructor(options: RecordsAwaitingMetadataOptions) {
    this.#options = options;
  }

  get lines(): readonly WaitingRecordQueue[] {
    return [...this.#searches.values()].map(({ line }) => line);
  }

  has(topic: string): boolean {
    return [...this.#searches.values()].some((search) => search.topic === topic && search.line.length > 0);
  }

  /** Adds a record that waits for `partition`, or for the topic if no partition is given. */
  add(record: WaitingRecord, partition = TOPIC): void {
    const { clock, maxBlockMs } = this.#options;
    const name = `${partition} ${record.topic}`;
    const known = this.#searches.get(name);
    const search = known ?? this.#begin(record.topic, partition);
    search.line.push(record, clock.monotonicMs(), maxBlockMs);
    if (known !== undefined) return;
    this.#searches.set(name, search);
    void this.#check(search).finally(() => {
      search.line.close();
      this.#searches.delete(name);
    });
  }

  /**
   * Removes and returns the records whose partition now exists. Records of the same partition keep their
   * order.
   */
  take({ name, partitions }: TopicInfo): WaitingRecord[] {
    const found = [...this.#searches.values()].filter(
      ({ topic, partition }) => topic === name && partition < partitions.length,
    );
    return found.flatMap(({ line }) => line.takeAll());
  }

  takeAll(): WaitingRecord[] {
    return [...this.#searches.values()].flatMap(({ line }) => line.takeAll());
  }

  #begin(topic: string, partition: number): Search {
    const { clock, metadata, maxBlockMs, onFailed } = this.#options;
    const line = new WaitingRecordQueue(clock, (records) =>
      onFailed(records, metadata.missingError({ topic, partition }, maxBlockMs)),
    );
    return { topic, partition, line };
  }

  /** Searches until no records are waiting. */
  async #check({ topic, partition, line }: Search): Promise<void> {
    const { metadata, maxBlockMs, onFound, onFailed } = this.#options;
    // Slightly longer than a record's wait, so that the first record expires before the search does. The
    // search then continues only for later records.
    const timeoutMs = maxBlockMs + 1;
    while (line.length > 0) {
      try {
        const found =
          partition === TOPIC
            ? metadata.waitForTopic(topic, timeoutMs)
            : metadata.waitForPartition({ topic, partition }, timeoutMs);
        onFound(await found);
      } catch (error) {
        if (!(error instanceof TidemarkError)) throw error;
        const isTimeout = error.error === 'UNKNOWN_TOPIC_OR_PARTITION' || error.error === 'REQUEST_TIMED_OUT';
        if (!isTimeout) onFailed(line.takeAll(), error);
        else if (metadata.topic(topic) === undefined) this.#failUnknown(line, error);
      }
    }
  }

  /**
   * The topic does not exist. Fail only records that have waited for unknownTopicTimeoutMs, because the topic
   * may have been created since for later ones.
   */
  #failUnknown(line: WaitingRecordQueue, error: TidemarkError): void {
    const { clock, unknownTopicTimeoutMs, onFailed } = this.#options;
    const failed = line.takeSince(clock.monotonicMs() - unknownTopicTimeoutMs);
    if (failed.length > 0) onFailed(failed, error);
  }
}
