// A Kafka consumer with assigned partitions, like Java's Fetcher. It has one Fetch in flight per broker, and
// moves partitions that returned records to the end of its list. It reads each partition from offset 0, and
// follows redirects to other replicas.

import { type ErrorName, type NodeId, type PartitionIndex, partitionName } from '@tidemark/core';
import { kafkaApis, type ResponseOf } from '@tidemark/kafka';
import { AbortedFilter, RecordCursor } from '@tidemark/record';
import { FetchFairness, type PartitionFetchSample } from '../cluster/checkers/fetch-fairness.ts';
import { drawClientRack } from '../cluster/nodes/racks.ts';
import { simCodecs } from '../ports/sim-codecs.ts';
import { ClientFetchSession, type FetchPosition } from './client-fetch-session.ts';
import {
  type DecodedResponse,
  errorOf,
  type KafkaClient,
  REQUEST_TIMEOUT_MS,
  type TopicPartition,
} from './kafka-client.ts';

export interface FetchOptions {
  readonly hasSessions: boolean;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly partitionMaxBytes: number;
  /** Average time that the application needs for a response, in milliseconds. A slow one has a backlog. */
  readonly pauseMs: number;
}

export interface ConsumerOptions extends FetchOptions {
  readonly isCommittedOnly: boolean;
  readonly onRecord: (from: TopicPartition, offset: number, value: string) => void;
}

type PartitionResponse = DecodedResponse<
  ResponseOf<typeof kafkaApis.fetch>
>['responses'][number]['partitions'][number];

interface Assigned extends TopicPartition {
  readonly name: string;
  offset: number;
  /** The end of the readable records, according to the replica that was read in this epoch. */
  end: { readonly offset: number; readonly epoch: number } | undefined;
  /**
   * The replica that a broker has named. As in sarama, it outlasts a change of the leader, which tests more
   * than Java's rule.
   */
  preferredReplica?: number | undefined;
  /** It is part of a request in flight, or backs off. */
  isBusy: boolean;
}

interface Source {
  readonly session: ClientFetchSession;
  readonly fairness: FetchFairness;
  /** Responses in a row that came late, although a limit had kept records out of them. */
  delays: number;
  isBusy: boolean;
}

/** The first with zstd, the first with tagged fields, and one with topic IDs. */
const FETCH_VERSIONS = [10, 12, 17];
const RACK_FETCH_VERSIONS = [11, 12, 17];
const MAX_WAIT_MS = 200;
/** A fault that has just ended can still delay a few responses. */
const MAX_DELAYS = 3;
/** Java's consumer throws an exception for all other errors of a partition. */
const RETRIED_ERRORS: ReadonlySet<ErrorName> = new Set([
  'NOT_LEADER_OR_FOLLOWER',
  'REPLICA_NOT_AVAILABLE',
  'KAFKA_STORAGE_ERROR',
  'FENCED_LEADER_EPOCH',
  'UNKNOWN_LEADER_EPOCH',
  'OFFSET_NOT_AVAILABLE',
  'UNKNOWN_TOPIC_OR_PARTITION',
  'UNKNOWN_TOPIC_ID',
  'INCONSISTENT_TOPIC_ID',
]);
const decoder = new TextDecoder();

export class KafkaConsumer {
  readonly #client: KafkaClient;
  readonly #options: ConsumerOptions;
  readonly #version: number;
  readonly #rack: string;
  readonly #cursor = new RecordCursor({ codecs: simCodecs });
  /** In the order of the next request. */
  readonly #assigned = new Map<string, Assigned>();
  readonly #sources = new Map<number, Source>();
  #faultsStopped = false;
  #isStopped = false;
  lastError = 'none';
  /** The monotonic time at which the consumer last advanced over records that only the object store has. */
  lastRemoteReadMs = -Infinity;

  constructor(client: KafkaClient, options: ConsumerOptions) {
    this.#client = client;
    this.#options = options;
    this.#rack = drawClientRack(client.world, client.prng);
    this.#version = client.prng.pick(this.#rack === '' ? FETCH_VERSIONS : RACK_FETCH_VERSIONS);
  }

  assign({ topic, partition }: TopicPartition): void {
    const name = partitionName(topic, partition);
    this.#assigned.set(name, { topic, partition, name, offset: 0, end: undefined, isBusy: false });
    this.#poll();
  }

  /** All records below this offset have been read. */
  position({ topic, partition }: TopicPartition): number {
    return this.#assigned.get(partitionName(topic, partition))?.offset ?? 0;
  }

  /** Ends the pauses of the application. */
  stopFaults(): void {
    this.#faultsStopped = true;
  }

  stop(): void {
    this.#isStopped = true;
  }

  #poll(): void {
    if (this.#isStopped) return;
    const requests = new Map<number, FetchPosition[]>();
    for (const assigned of this.#assigned.values()) {
      if (assigned.isBusy) continue;
      const leader = this.#client.leaderOf(assigned);
      if (leader === undefined) {
        this.#backOff(assigned);
        continue;
      }
      const broker = assigned.preferredReplica ?? leader.broker;
      if (this.#sources.get(broker)?.isBusy === true) continue;
      const { topic, partition, name, offset } = assigned;
      requests.set(broker, [...(requests.get(broker) ?? []), { topic, partition, name, leader, offset }]);
      assigned.isBusy = true;
    }
    for (const [broker, positions] of requests) void this.#fetch(broker, positions);
  }

  async #fetch(broker: number, positions: readonly FetchPosition[]): Promise<void> {
    const client = this.#client;
    const source = this.#sourceOf(broker);
    source.isBusy = true;
    const request = this.#request(source.session, positions);
    const sentAtMs = client.world.clock.monotonicMs();
    const response = await client.send(
      broker,
      kafkaApis.fetch,
      this.#version,
      request,
      MAX_WAIT_MS + REQUEST_TIMEOUT_MS,
    );
    for (const { name } of positions) this.#assigned.get(name)!.isBusy = false;
    if (response?.errorCode === 0) {
      source.session.succeeded(response.sessionId);
      const ends = positions.map(({ name }) => this.#assigned.get(name)!.end?.offset ?? 0);
      const progressList = positions.map((position) => {
        const result = response.responses
          .filter(({ topic, topicId }) => topic === position.topic || topicId === position.leader.topicId)
          .flatMap(({ partitions }) => partitions)
          .find(({ partitionIndex }) => partitionIndex === position.partition);
        return this.#take(position, result);
      });
      if (positions.some((each) => this.position(each) > each.offset && this.#neededDownload(broker, each)))
        this.lastRemoteReadMs = client.world.clock.monotonicMs();
      // A partition that waits for a download is passed over on purpose.
      if (client.world.objectStore.requests.get === 0) source.fairness.response(progressList);
      const hasLeftBacklog = progressList.some(
        ({ partition, hasBacklog, isServed }, at) =>
          hasBacklog &&
          isServed &&
          this.#assigned.get(partition)!.offset < ends[at]! &&
          !this.#neededDownload(broker, positions[at]!),
      );
      const hasWaited = client.world.clock.monotonicMs() - sentAtMs >= MAX_WAIT_MS;
      source.delays = this.#faultsStopped && hasLeftBacklog && hasWaited ? source.delays + 1 : 0;
      if (source.delays > MAX_DELAYS) {
        const what = `${source.delays} fetches in a row waited ${MAX_WAIT_MS} ms despite a backlog`;
        client.world.violations.report('delayed-backlog', `${client.name} at broker ${broker}: ${what}`);
      }
      const { pauseMs } = this.#options;
      if (!this.#faultsStopped && pauseMs > 0) await client.sleep(client.prng.below(2 * pauseMs));
    } else {
      this.lastError = errorOf(response?.errorCode ?? 0) ?? `no response from broker ${broker}`;
      source.session.failed();
      for (const { name } of positions) this.#prefer(this.#assigned.get(name)!, undefined);
      source.fairness.response([]);
      await client.refresh();
    }
    source.isBusy = false;
    this.#poll();
  }

  /** A fetch waits for records that only the object store has. Their download can take any time. */
  #neededDownload(broker: number, { topic, partition, offset }: FetchPosition): boolean {
    const replicas = this.#client.world.host(broker as NodeId)?.node?.replicas;
    return offset < (replicas?.partition(topic, partition as PartitionIndex)?.log.localLogStartOffset ?? 0);
  }

  #request(session: ClientFetchSession, positions: readonly FetchPosition[]) {
    const { minBytes, maxBytes, partitionMaxBytes, isCommittedOnly } = this.#options;
    const { sessionId, sessionEpoch, changed, forgotten } = session.update(positions);
    return {
      sessionId,
      sessionEpoch,
      maxWaitMs: MAX_WAIT_MS,
      rackId: this.#rack,
      minBytes,
      maxBytes,
      isolationLevel: isCommittedOnly ? 1 : 0,
      // To keep the order of the partitions, Java names a topic as often as needed, too.
      topics: changed.map(({ topic, partition, leader, offset }) => ({
        topic,
        topicId: leader.topicId,
        partitions: [{ partition, currentLeaderEpoch: leader.epoch, fetchOffset: offset, partitionMaxBytes }],
      })),
      forgottenTopicsData: forgotten.map(({ topic, partition, leader }) => ({
        topic,
        topicId: leader.topicId,
        partitions: [partition],
      })),
    };
  }

  /** `result` is undefined if the session has no news for the partition. */
  #take({ name, leader }: FetchPosition, result: PartitionResponse | undefined): PartitionFetchSample {
    const assigned = this.#assigned.get(name)!;
    if (result !== undefined && result.preferredReadReplica >= 0) {
      this.#prefer(assigned, result.preferredReadReplica);
      return { partition: name, hasBacklog: false, isServed: false };
    }
    const { offset, end } = assigned;
    const error = errorOf(result?.errorCode ?? 0);
    const hasBacklog = error === undefined && end?.epoch === leader.epoch && offset < end.offset;
    if (result !== undefined && error !== undefined) this.#fail(assigned, error, result);
    else if (result !== undefined) {
      const readableEnd = this.#options.isCommittedOnly ? result.lastStableOffset : result.highWatermark;
      assigned.end = { offset: readableEnd, epoch: leader.epoch };
      this.#read(assigned, result);
    }
    return { partition: name, hasBacklog, isServed: assigned.offset > offset };
  }

  #prefer(assigned: Assigned, replica: number | undefined): void {
    if (replica !== assigned.preferredReplica) assigned.end = undefined;
    assigned.preferredReplica = replica;
  }

  #read(assigned: Assigned, { records, abortedTransactions }: PartitionResponse): void {
    const bytes = records as Uint8Array | null;
    if (bytes === null || bytes.length === 0) return;
    const cursor = this.#cursor;
    cursor.load(bytes, assigned.offset, new AbortedFilter(abortedTransactions ?? []));
    while (cursor.next())
      this.#options.onRecord(assigned, cursor.offset, decoder.decode(cursor.value() ?? undefined));
    if (cursor.failure !== undefined) {
      this.#client.world.violations.report('unreadable-batch', `${assigned.name}: ${cursor.failure.message}`);
    }
    assigned.offset = Math.max(assigned.offset, cursor.nextOffset);
    this.#assigned.delete(assigned.name);
    this.#assigned.set(assigned.name, assigned);
  }

  #fail(assigned: Assigned, error: ErrorName, { currentLeader }: PartitionResponse): void {
    const client = this.#client;
    const where = `${assigned.name} at ${assigned.offset}`;
    assigned.end = undefined;
    if (error !== 'FENCED_LEADER_EPOCH') this.#prefer(assigned, undefined);
    this.lastError = `${error} for ${where}`;
    // No records are deleted, so the consumer has read beyond the committed ones.
    if (error === 'OFFSET_OUT_OF_RANGE') client.world.violations.report('precommitted-read', this.lastError);
    else if (!RETRIED_ERRORS.has(error)) client.reportFatal('Fetch', error, where);
    if (!client.redirect(assigned, currentLeader)) this.#backOff(assigned);
  }

  #backOff(assigned: Assigned): void {
    assigned.isBusy = true;
    void this.#client.refresh().then(() => {
      assigned.isBusy = false;
      this.#poll();
    });
  }

  #sourceOf(broker: number): Source {
    let source = this.#sources.get(broker);
    if (source === undefined) {
      const { name, world } = this.#client;
      const fairness = new FetchFairness(world.violations.report, `${name} at broker ${broker}`);
      source = {
        session: new ClientFetchSession(this.#options.hasSessions),
        fairness,
        delays: 0,
        isBusy: false,
      };
      this.#sources.set(broker, source);
    }
    return source;
  }
}
