// Gives one ReadRecords or ConsumeRecords stream access to the cluster: calls with the caller's identity,
// offset lookups and topic metadata.
//
// A stream keeps no metadata and no connections of its own. It learns of new leaders, topics and permissions
// from this broker's metadata image.

import { setMaxListeners } from 'node:events';
import {
  ownerOf,
  topicPermission,
  type BrokerContext,
  type Caller,
  type MessageStream,
  type StreamHeap,
} from '@tidemark/api';
import { Interrupted, retryOnThrow, ScheduledClock } from '@tidemark/async';
import { wireIsolationLevel, wireTimestamp, type LookupSpec } from '@tidemark/client/internal';
import {
  isFailure,
  isTopicName,
  TidemarkError,
  type Clock,
  type IsolationLevel,
  type TopicId,
} from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import { chargeClient, readPartitionsBytes, startingBytes, WATCHED_TOPIC_BYTES } from '../client-memory.ts';
import type { GatewayContext } from '../context.ts';
import { isRetriable, RETRY_BACKOFF, RoutedCalls } from '../routed-calls.ts';
import type { PartitionSources } from './partition-sources.ts';

export type ReadingContext = GatewayContext & BrokerContext & { readonly partitionSources: PartitionSources };

type ChargedStream = Pick<MessageStream<never, never>, 'caller' | 'memory' | 'reset'>;

export interface PartitionRef {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: number;
}

export interface LogPosition {
  /** The next offset to read. */
  readonly offset: number;
  /**
   * The leader epoch that belongs to this position, or -1 if unknown. After an election, the epoch reveals
   * whether the log was truncated below the position (KIP-320).
   */
  readonly leaderEpoch: number;
}

export type PartitionPosition = PartitionRef & LogPosition;

/**
 * How long a new stream waits for this broker's metadata to catch up with the controller. After this time,
 * for example during a controller election, the stream starts with the local metadata.
 */
const BARRIER_TIMEOUT_MS = 1_000;

export class ReadingClient {
  readonly context: ReadingContext;
  readonly caller: Caller;
  readonly stream: ChargedStream;
  /** Pays for the client and for the state of its stream. */
  readonly memory: StreamHeap;
  /** The timers of this clock take turns in the node's scheduler. */
  readonly clock: Clock;
  readonly calls: RoutedCalls;
  readonly #role: 'consumer' | 'reader';
  readonly #closing = new AbortController();
  readonly #onFailed: (thrown: unknown) => void;
  readonly #stopWatching: () => void;
  #readCount = 0;
  #assignedCount = 0;
  #startingBytes = 0;
  #image: ReadingContext['metadata']['image'];
  #watch: { readonly topics: readonly string[]; readonly onChange: () => void } | undefined;

  /**
   * Throws THROTTLING_QUOTA_EXCEEDED if there is no memory for another stream. `onFailed` is called after a
   * fatal error, and must end the stream.
   */
  constructor(
    context: ReadingContext,
    stream: ChargedStream,
    role: 'consumer' | 'reader',
    onFailed: (thrown: unknown) => void,
  ) {
    this.memory = chargeClient(context, stream, role);
    // Each partition that starts on its own waits for this signal.
    setMaxListeners(0, this.signal);
    this.#role = role;
    this.stream = stream;
    const { caller } = stream;
    this.context = context;
    this.caller = caller;
    this.clock = new ScheduledClock(context.clock, context.scheduler, ownerOf(caller), 'begun');
    this.calls = new RoutedCalls(context, caller, (error) => this.fail(error));
    this.#onFailed = onFailed;
    this.#image = context.metadata.image;
    this.#stopWatching = context.imageFollowers.add(() => {
      try {
        this.followMetadata();
      } catch (thrown) {
        this.fail(thrown);
      }
    });
  }

  /** This signal aborts when the client is closed. */
  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /** Sets the number of partitions that the stream reads. Throws THROTTLING_QUOTA_EXCEEDED. */
  chargePartitions(count: number): void {
    this.#chargePartitions(count, this.#assignedCount);
  }

  /**
   * Pays for reading the partitions of an assignment as soon as it is known, so that a consumer for which
   * there is no room is refused before `joined`. Throws THROTTLING_QUOTA_EXCEEDED.
   */
  chargeAssignment(count: number): void {
    this.#chargePartitions(this.#readCount, count);
  }

  #chargePartitions(readCount: number, assignedCount: number): void {
    this.memory.resize('partitions', readPartitionsBytes(this.#role, Math.max(readCount, assignedCount)));
    this.#readCount = readCount;
    this.#assignedCount = assignedCount;
  }

  /**
   * Charges the lookups for `count` partitions until `work` has settled. Rejects with
   * THROTTLING_QUOTA_EXCEEDED if there is no memory for them.
   */
  async whileStarting<T>(count: number, work: () => Promise<T>): Promise<T> {
    const bytes = startingBytes(this.#role, count, this.context.gateway.brokerCount());
    this.memory.resize('starting', this.#startingBytes + bytes);
    this.#startingBytes += bytes;
    try {
      return await work();
    } finally {
      this.#startingBytes -= bytes;
      this.memory.resize('starting', this.#startingBytes);
    }
  }

  /** Ends the stream if `work` fails. The returned promise never rejects. */
  supervise(work: Promise<void>): Promise<void> {
    return work.catch((thrown: unknown) => this.fail(thrown));
  }

  fail(thrown: unknown): void {
    const isExpected = thrown instanceof TidemarkError || thrown instanceof Interrupted;
    if (!(isExpected && this.signal.aborted)) this.#onFailed(thrown);
  }

  /** Repeats `attempt` after retriable errors, until the client is closed. */
  retryUntilClosed<T>(attempt: () => Promise<T>, onError: (error: TidemarkError) => void): Promise<T> {
    const policy = { ...RETRY_BACKOFF, random: this.calls.random, isRetriable, signal: this.signal };
    const onRetry = (thrown: unknown): void => onError(TidemarkError.wrap(thrown));
    return retryOnThrow(this.clock, { ...policy, onRetry }, attempt);
  }

  /**
   * Returns the partitions of a topic from the local metadata, or an empty list if the topic does not exist.
   */
  partitions(topic: string): PartitionRef[] {
    const image = this.context.metadata.image.topicByName(topic);
    return image?.partitions.map((_, partition) => ({ topic, topicId: image.id, partition })) ?? [];
  }

  partitionCount(topic: string): number {
    return this.context.metadata.image.topicByName(topic)?.partitions.length ?? 0;
  }

  topicId(topic: string): TopicId | undefined {
    return this.context.metadata.image.topicByName(topic)?.id;
  }

  /**
   * Rejects unless the caller may read the topics, and those exist that are new to it. For a topic of a
   * resume token, `isAsKnown` compares it with this broker's metadata. If they still differ when the promise
   * resolves, the topic has really changed.
   */
  async requireTopics(
    topics: readonly string[],
    isAsKnown: (topic: string) => boolean | undefined,
  ): Promise<void> {
    const invalid = topics.find((topic) => !isTopicName(topic));
    if (invalid !== undefined) {
      const text = `"${invalid}" is not the name of a topic; use 1 to 249 letters, digits, dots, hyphens and underscores`;
      throw new TidemarkError('INVALID_TOPIC_EXCEPTION', text);
    }
    // Catch up with the controller first, because the client may just have created a topic, a partition or an
    // ACL through another broker.
    const barrier = await this.context.metadata.readBarrier(BARRIER_TIMEOUT_MS);
    this.signal.throwIfAborted();
    this.#authorize(topics);
    const unexpected = topics.filter((topic) => !(isAsKnown(topic) ?? this.topicId(topic) !== undefined));
    if (unexpected.length > 0 && isFailure(barrier))
      throw new TidemarkError(
        'REQUEST_TIMED_OUT',
        `the controller cannot confirm that topic ${unexpected[0]!} exists; try again`,
      );
    const missing = unexpected.find((topic) => isAsKnown(topic) === undefined);
    if (missing !== undefined)
      throw new TidemarkError(
        'UNKNOWN_TOPIC_OR_PARTITION',
        `topic ${missing} does not exist; create it first`,
      );
    this.memory.resize('topics', topics.length * WATCHED_TOPIC_BYTES);
  }

  /**
   * Calls `onChange` when one of the topics has changed, and ends the stream if the caller loses its
   * permission.
   */
  watchTopics(topics: readonly string[], onChange: () => void): void {
    this.#authorize(topics);
    this.#image = this.context.metadata.image;
    this.#watch = { topics, onChange };
  }

  /**
   * Asks the leaders for the offset that matches `spec` in each partition. If `groupId` names a group with
   * bindings (routing rules) for the topic, the leaders return the offset at which the group's first binding
   * took effect.
   */
  async lookUp(
    partitions: readonly PartitionRef[],
    spec: LookupSpec,
    groupId?: string,
    isolation: IsolationLevel = 'read_committed',
  ): Promise<PartitionPosition[]> {
    const timestampMs = wireTimestamp(spec);
    const fields = {
      isolationLevel: wireIsolationLevel(isolation),
      ...(groupId !== undefined && { groupId }),
    };
    const found = await this.calls.callLeaders(
      partitions,
      logService.ListOffsets,
      (led) => ({
        ...fields,
        partitions: led.map(({ target: { topicId, partition }, leaderEpoch }) => {
          return { topicId, partition, timestampMs, currentLeaderEpoch: leaderEpoch };
        }),
      }),
      this,
    );
    return found.map(({ offset, leaderEpoch }, at) => {
      const { topic, topicId, partition } = partitions[at]!;
      return { topic, topicId, partition, offset, leaderEpoch };
    });
  }

  /**
   * Applies the changes of the metadata image since the last call. Throws if the caller has lost its
   * permission, or what the listener of `watchTopics` throws.
   */
  followMetadata(): void {
    const [before, { image }] = [this.#image, this.context.metadata];
    if (before === image || this.#watch === undefined || this.signal.aborted) return;
    const { topics, onChange } = this.#watch;
    this.#authorize(topics);
    this.#image = image;
    if (topics.some((topic) => before.topicByName(topic) !== image.topicByName(topic))) onChange();
  }

  close(): void {
    this.#closing.abort(new Interrupted());
    this.#stopWatching();
    this.memory.close();
  }

  #authorize(topics: readonly string[]): void {
    const permission = topicPermission(this.context, this.caller, 'read');
    for (const topic of topics) {
      const denied = permission({ topic, topicId: '' });
      if (denied !== undefined) throw TidemarkError.from(denied);
    }
  }
}
