// Gives one ReadRecords or ConsumeRecords stream access to the cluster: connections with the caller's
// identity, offset lookups and topic metadata.
//
// An idle stream does not poll for metadata. It learns of new leaders, topics and permissions from this
// broker's metadata image.

import {
  ownerOf,
  topicPermission,
  type BrokerContext,
  type Caller,
  type MessageStream,
  type StreamHeap,
} from '@tidemark/api';
import { Interrupted, retryOnThrow, ScheduledClock } from '@tidemark/async';
import {
  consumerSettings,
  createWiring,
  LeaderCalls,
  lookUpOffsets,
  type Connection,
  type LookupSpec,
  type Wiring,
} from '@tidemark/client/internal';
import {
  isFailure,
  isTopicName,
  TidemarkError,
  type Clock,
  type IsolationLevel,
  type NodeId,
  type TopicId,
} from '@tidemark/core';
import { chargeClient, KNOWN_PARTITION_BYTES, READ_PARTITION_BYTES } from '../client-memory.ts';
import type { GatewayContext } from '../context.ts';
import { BrokerLinks } from './broker-links.ts';
import type { Peer } from './peer-outages.ts';
import { SharingFetchStream } from './sharing-fetch-stream.ts';
import { sharingPolicy } from './sharing-policy.ts';

export type ReadingContext = GatewayContext & BrokerContext;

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
 * The consumer settings of all record streams. Timeouts and backoffs are short, because the requests stay
 * inside the cluster.
 */
export const READ_SETTINGS = consumerSettings({
  // This group ID is a placeholder. Each consumer overrides it with the name of its real group.
  'group.id': 'gateway',
  'auto.offset.reset': 'earliest',
  'isolation.level': 'read_committed',
  'fetch.max.bytes': 512 * 1024,
  'max.partition.fetch.bytes': 128 * 1024,
  'request.timeout.ms': 5_000,
  'retry.backoff.ms': 50,
  'retry.backoff.max.ms': 500,
  'reconnect.backoff.max.ms': 500,
});

/**
 * How long a new stream waits for this broker's metadata to catch up with the controller. After this time,
 * for example during a controller election, the stream starts with the local metadata.
 */
const BARRIER_TIMEOUT_MS = 1_000;

export const isRetriable = (thrown: unknown): thrown is TidemarkError =>
  thrown instanceof TidemarkError && thrown.retriable;

export class ReadingClient {
  readonly context: ReadingContext;
  readonly caller: Caller;
  readonly stream: ChargedStream;
  /** Pays for the client and for the state of its stream. */
  readonly memory: StreamHeap;
  /** The timers of `wiring.clock` take turns in the node's scheduler. */
  readonly wiring: Wiring;
  /** Like the clock of `wiring`, for heartbeats and commits. */
  readonly urgentClock: Clock;
  readonly leaders: LeaderCalls;
  readonly #partitionBytes: number;
  readonly #closing = new AbortController();
  readonly #onFailed: (thrown: unknown) => void;
  readonly #links: BrokerLinks;
  readonly #stopWatching: () => void;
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
    this.#partitionBytes = READ_PARTITION_BYTES[role];
    this.stream = stream;
    const { caller } = stream;
    const clock = new ScheduledClock(context.clock, context.scheduler, ownerOf(caller), 'begun');
    this.urgentClock = new ScheduledClock(context.clock, context.scheduler, ownerOf(caller), 'urgent');
    const connection = { ...context.gateway.connect(caller), clock };
    const { requestTimeoutMs, retryBackoff } = READ_SETTINGS;
    this.context = context;
    this.caller = caller;
    const policy = sharingPolicy(context, caller);
    const openFetchStream = (leader: Connection) =>
      new SharingFetchStream(context.gateway.fetches, policy, leader);
    const { outages } = context.gateway;
    const peerAt = (address: string) => this.#peerAt(address);
    this.#links = new BrokerLinks({ ...connection, outages, peerAt, openFetchStream }, (error) =>
      this.fail(error),
    );
    const transport = (address: string) => this.#links.connect(address);
    this.wiring = createWiring({ ...connection, transport });
    this.leaders = new LeaderCalls({ ...this.wiring, requestTimeoutMs, retryBackoff });
    this.#onFailed = onFailed;
    this.#image = context.metadata.image;
    this.#stopWatching = context.imageFollowers.add(() => {
      try {
        this.#onImage();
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
    this.memory.resize('partitions', count * this.#partitionBytes);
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
    const { clock, random } = this.wiring;
    const policy = { ...READ_SETTINGS.retryBackoff, random, isRetriable, signal: this.signal };
    const onRetry = (thrown: unknown): void => onError(TidemarkError.wrap(thrown));
    return retryOnThrow(clock, { ...policy, onRetry }, attempt);
  }

  /**
   * Returns the partitions of a topic from the local metadata, or an empty list if the topic does not exist.
   */
  partitions(topic: string): PartitionRef[] {
    const image = this.context.metadata.image.topicByName(topic);
    return image?.partitions.map((_, partition) => ({ topic, topicId: image.id, partition })) ?? [];
  }

  topicId(topic: string): TopicId | undefined {
    return this.context.metadata.image.topicByName(topic)?.id;
  }

  /** Rejects unless the caller may read the topics and all of them exist. */
  async requireTopics(topics: readonly string[]): Promise<void> {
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
    const missing = topics.find((topic) => this.topicId(topic) === undefined);
    if (missing === undefined) {
      this.#chargeMetadata(topics);
      return;
    }
    throw isFailure(barrier)
      ? new TidemarkError(
          'REQUEST_TIMED_OUT',
          `the controller cannot confirm that topic ${missing} exists; try again`,
        )
      : new TidemarkError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${missing} does not exist; create it first`);
  }

  /**
   * Calls `onChange` when one of the topics has changed, and ends the stream if the caller loses its
   * permission.
   */
  watchTopics(topics: readonly string[], onChange: () => void): void {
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
    if (partitions.length === 0) return [];
    const targets = partitions.map(({ topic, partition }) => ({ topic, partition, spec }));
    const found = await lookUpOffsets(
      this.leaders,
      targets,
      READ_SETTINGS.requestTimeoutMs,
      isolation,
      groupId,
    );
    return found.map(({ topic, partition, offset, leaderEpoch }, at) => {
      return { topic, topicId: partitions[at]!.topicId, partition, offset, leaderEpoch };
    });
  }

  close(): void {
    this.#closing.abort(new Interrupted());
    this.#stopWatching();
    this.wiring.metadata.close();
    this.wiring.connections.close();
    this.#links.close();
    this.memory.close();
  }

  #peerAt(address: string): Peer | undefined {
    const { metadata } = this.wiring;
    const broker = metadata.brokers.find(({ id }) => metadata.address(id) === address);
    const { image, reachability } = this.context.metadata;
    const registration = broker && image.broker(broker.id);
    if (registration === undefined) return undefined;
    const node = registration.id as number as NodeId;
    const answersProbes = reachability.silentMs(node) !== undefined && !reachability.isDown(node);
    return { registration, answersProbes };
  }

  #onImage(): void {
    const [before, { image }] = [this.#image, this.context.metadata];
    const { metadata } = this.wiring;
    if (this.signal.aborted || before === image) return;
    this.#image = image;
    const isNewlyFenced = ({ id }: { readonly id: number }): boolean =>
      before.broker(id)?.fenced === false && image.broker(id)?.fenced !== false;
    if (metadata.brokers.some(isNewlyFenced)) metadata.refreshSoon();
    if (this.#watch === undefined) return;
    const { topics, onChange } = this.#watch;
    this.#authorize(topics);
    if (topics.every((topic) => before.topicByName(topic) === image.topicByName(topic))) return;
    this.#chargeMetadata(topics);
    // The error can be ignored, because the client library retries a failed metadata refresh by itself.
    metadata.refreshed(READ_SETTINGS.requestTimeoutMs).catch(() => undefined);
    onChange();
  }

  #chargeMetadata(topics: readonly string[]): void {
    const { image } = this.context.metadata;
    let count = 0;
    for (const topic of topics) count += 1 + (image.topicByName(topic)?.partitions.length ?? 0);
    this.memory.resize('metadata', count * KNOWN_PARTITION_BYTES);
  }

  #authorize(topics: readonly string[]): void {
    const permission = topicPermission(this.context, this.caller, 'read');
    for (const topic of topics) {
      const denied = permission({ topic, topicId: '' });
      if (denied !== undefined) throw TidemarkError.from(denied);
    }
  }
}
