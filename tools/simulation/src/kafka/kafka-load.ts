// A workload of clients that use the Kafka protocol against the production listener. Producers write to the
// record topic and to further topics as soon as these are created. Consumers read all of them, and
// transactional producers write to two more topics. After `stopFaults`, `missing` returns what has not
// finished yet.

import { partitionName } from '@tidemark/core';
import { kafkaApis } from '@tidemark/kafka';
import { COPY_TARGET_TOPICS, CopyHistory } from '../clients/copy-history.ts';
import { CLIENT_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { CommittedReads } from '../cluster/checkers/committed-reads.ts';
import type { RecordHistory } from '../cluster/checkers/record-history.ts';
import { openReplicas, partitionStatesOf, RECORD_TOPIC } from '../cluster/checkers/replica-checks.ts';
import { BACKLOG_TRIAL_MS } from '../cluster/faults/backlog-trial.ts';
import type { GroupClientOptions } from '../cluster/loads/group-client.ts';
import type { GroupRequests } from '../cluster/loads/group-requests.ts';
import { REPLICATION_FACTOR } from '../cluster/loads/try-create-topic.ts';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import {
  BACKOFF_MS,
  backoffMs,
  errorOf,
  KafkaClient,
  REQUEST_TIMEOUT_MS,
  type TopicPartition,
} from './kafka-client.ts';
import { type FetchOptions, KafkaConsumer } from './kafka-consumer.ts';
import { KafkaGroupRequests } from './kafka-group-requests.ts';
import { KafkaNetwork } from './kafka-network.ts';
import { KafkaProducer } from './kafka-producer.ts';
import { KafkaTransactionalProducer } from './kafka-transactional-producer.ts';

export interface KafkaLoadOptions {
  readonly producers: number;
  /**
   * Average time between two writes of a producer in milliseconds. A write has a batch for about half of the
   * partitions.
   */
  readonly pauseMs: number;
  /** Maximum number of records in a batch. */
  readonly batchRecords: number;
  /** Topics with two partitions that are created during the run, one after another. */
  readonly newTopics: number;
  /** One consumer for each. */
  readonly consumers: readonly FetchOptions[];
  /** Number of transactional producers. */
  readonly transactors: number;
  /** Average time between two connection faults in milliseconds. Undefined: no faults. */
  readonly faultPauseMs: number | undefined;
}

const CREATE_TOPICS_VERSION = 7;
const NEW_TOPIC_PARTITIONS = 2;
const NEW_TOPIC_PAUSE_MS = 800;
/** So many batches go to a new partition at once, so that they are in flight together. */
const FIRST_BATCHES = 4;
const TRANSACTION_PAUSE_MS = 40;

export class KafkaLoad {
  readonly #world: SimWorld;
  readonly #options: KafkaLoadOptions;
  readonly #prng: SimPrng;
  readonly #history: RecordHistory;
  readonly #copies: CopyHistory;
  readonly #committedReads: CommittedReads | undefined;
  readonly #network: KafkaNetwork;
  readonly #admin: KafkaClient;
  readonly #producers: readonly KafkaProducer[];
  readonly #consumers: readonly KafkaConsumer[];
  readonly #transactors: KafkaTransactionalProducer[] = [];
  #auditor: KafkaConsumer | undefined;
  /** What the producers write to. */
  readonly #partitions: TopicPartition[] = [];
  /** The values that consumers have read, by partition and offset. */
  readonly #read = new Map<string, string[]>();
  #faultsStopped = false;

  constructor(world: SimWorld, history: RecordHistory, options: KafkaLoadOptions, prng: SimPrng) {
    this.#world = world;
    this.#history = history;
    this.#options = options;
    this.#prng = prng;
    this.#copies = new CopyHistory(world.violations.report);
    this.#committedReads = world.hasRacks ? new CommittedReads(world) : undefined;
    this.#network = new KafkaNetwork(world, prng.fork('network'));
    this.#admin = this.#client('admin');
    this.#producers = Array.from(
      { length: options.producers },
      (_, at) => new KafkaProducer(this.#client(`k${at + 1}`), history),
    );
    this.#consumers = options.consumers.map((each, at) => this.#consumer(`consumer-${at + 1}`, each));
  }

  /** The protocol of a group member, on the network of this workload. */
  readonly groupRequests = (name: string, options: GroupClientOptions): GroupRequests =>
    new KafkaGroupRequests(this.#client(name), options);

  start(): void {
    const { pauseMs, batchRecords, faultPauseMs, transactors } = this.#options;
    for (const producer of this.#producers) {
      void producer.start();
      this.#every(pauseMs, () =>
        producer.produce(
          this.#partitions.filter(() => this.#prng.chance(2)),
          batchRecords,
        ),
      );
    }
    if (faultPauseMs !== undefined) this.#every(faultPauseMs, () => this.#network.injectFault());
    if (transactors > 0) void this.#startTransactions();
    void this.#addTopics();
  }

  /** Ends faults and new writes. */
  stopFaults(): void {
    this.#faultsStopped = true;
    this.#network.heal();
    for (const each of [...this.#consumers, ...this.#transactors]) each.stopFaults();
    this.#auditor?.stopFaults();
  }

  /** The latest {@link KafkaConsumer.lastRemoteReadMs} of the consumers. */
  get lastRemoteReadMs(): number {
    return Math.max(...this.#consumers.map((consumer) => consumer.lastRemoteReadMs));
  }

  get missing(): string | undefined {
    for (const { missing } of [...this.#producers, ...this.#transactors])
      if (missing !== undefined) return missing;
    for (const consumer of this.#consumers) {
      const behind = this.#behind(consumer, this.#partitions);
      if (behind !== undefined) return behind;
    }
    if (this.#auditor === undefined) return undefined;
    return (
      this.#behind(
        this.#auditor,
        COPY_TARGET_TOPICS.map((topic) => ({ topic, partition: 0 })),
      ) ?? this.#copies.missing
    );
  }

  /**
   * Call this when `missing` is undefined. The record topic is compared with its replicas by its own
   * workload.
   */
  check(): void {
    for (const consumer of [...this.#consumers, this.#auditor]) consumer?.stop();
    for (const { topic, partition } of this.#partitions) {
      const name = partitionName(topic, partition);
      if (topic !== RECORD_TOPIC) this.#history.check(name, 0, this.#read.get(name) ?? []);
    }
    this.#world.clock.trace.note('kafka transactions', this.#copies.committed, this.#copies.aborted);
  }

  /** For the backlog trial: a new consumer reads all partitions from their start, one batch per response. */
  readBacklog(): void {
    const hasSessions = this.#prng.chance(2);
    const consumer = this.#consumer('late-consumer', {
      hasSessions,
      minBytes: 1,
      maxBytes: 1_000,
      partitionMaxBytes: 1,
      pauseMs: 0,
    });
    for (const each of this.#partitions) consumer.assign(each);
    this.#world.clock.after(BACKLOG_TRIAL_MS, () => consumer.stop());
  }

  #client(name: string): KafkaClient {
    return new KafkaClient(this.#world, this.#network, name, this.#prng.fork(name));
  }

  #behind(consumer: KafkaConsumer, partitions: readonly TopicPartition[]): string | undefined {
    for (const each of partitions) {
      const name = partitionName(each.topic, each.partition);
      const partitionState = partitionStatesOf(this.#world, each.topic)[each.partition];
      const leader =
        partitionState &&
        openReplicas(this.#world, partitionState).find(({ id }) => id === partitionState.leader);
      if (leader === undefined) return `a leader of ${name}`;
      const [position, end] = [consumer.position(each), leader.log.logEndOffset];
      if (position < end)
        return `reading ${name} from ${position} to ${end} (last error: ${consumer.lastError})`;
    }
    return undefined;
  }

  #consumer(name: string, options: FetchOptions): KafkaConsumer {
    const expected = new Map<string, number>();
    const onRecord = ({ topic, partition }: TopicPartition, offset: number, value: string): void => {
      const from = partitionName(topic, partition);
      const next = expected.get(from) ?? 0;
      if (offset !== next)
        this.#world.violations.report('poll-skip', `${from}: ${name} got ${offset} instead of ${next}`);
      expected.set(from, offset + 1);
      this.#committedReads?.read(name, topic, partition, offset);
      this.#history.polled(from, offset, [value]);
      const values = this.#read.get(from) ?? [];
      values[offset] = value;
      this.#read.set(from, values);
    };
    return new KafkaConsumer(this.#client(name), {
      ...options,
      isCommittedOnly: this.#prng.chance(2),
      onRecord,
    });
  }

  async #addTopics(): Promise<void> {
    while (partitionStatesOf(this.#world, RECORD_TOPIC).length === 0) await this.#admin.sleep(BACKOFF_MS);
    this.#use(RECORD_TOPIC, partitionStatesOf(this.#world, RECORD_TOPIC).length);
    for (let number = 1; number <= this.#options.newTopics; number++) {
      await this.#admin.sleep(this.#prng.below(2 * NEW_TOPIC_PAUSE_MS));
      const topic = `${CLIENT_TOPIC_PREFIX}${number}`;
      if (await this.#create([topic], NEW_TOPIC_PARTITIONS)) this.#use(topic, NEW_TOPIC_PARTITIONS);
    }
  }

  #use(topic: string, count: number): void {
    if (this.#faultsStopped) return;
    const partitions = Array.from({ length: count }, (_, partition) => ({ topic, partition }));
    this.#partitions.push(...partitions);
    for (const producer of this.#producers) {
      for (let batch = 0; batch < FIRST_BATCHES; batch++)
        producer.produce(partitions, this.#options.batchRecords);
    }
    for (const consumer of this.#consumers) for (const each of partitions) consumer.assign(each);
  }

  async #startTransactions(): Promise<void> {
    if (!(await this.#create(COPY_TARGET_TOPICS, 1))) return;
    const auditor = new KafkaConsumer(this.#client('auditor'), {
      ...this.#options.consumers[0]!,
      isCommittedOnly: true,
      onRecord: ({ topic, partition }, offset, value) => this.#copies.read(topic, partition, offset, value),
    });
    this.#auditor = auditor;
    for (const topic of COPY_TARGET_TOPICS) auditor.assign({ topic, partition: 0 });
    for (let number = 1; number <= this.#options.transactors; number++) {
      const transactor = new KafkaTransactionalProducer(this.#client(`t${number}`), this.#copies);
      this.#transactors.push(transactor);
      void transactor.run(TRANSACTION_PAUSE_MS);
    }
  }

  /** Retries until the topics exist. Returns false if the faults end before. */
  async #create(names: readonly string[], numPartitions: number): Promise<boolean> {
    const admin = this.#admin;
    const topics = names.map((name) => ({ name, numPartitions, replicationFactor: REPLICATION_FACTOR }));
    const exists = (code: number): boolean => code === 0 || errorOf(code) === 'TOPIC_ALREADY_EXISTS';
    for (let failures = 0; !this.#faultsStopped; failures++) {
      const request = { topics, timeoutMs: REQUEST_TIMEOUT_MS };
      const response = await admin.send(
        admin.anyBroker(),
        kafkaApis.createTopics,
        CREATE_TOPICS_VERSION,
        request,
      );
      if (response?.topics.every(({ errorCode }) => exists(errorCode)) === true) break;
      await admin.sleep(backoffMs(failures));
    }
    return !this.#faultsStopped;
  }

  #every(pauseMs: number, work: () => void): void {
    this.#world.clock.after((this.#prng.below(2_000) * pauseMs) / 1_000, () => {
      if (this.#faultsStopped) return;
      work();
      this.#every(pauseMs, work);
    });
  }
}
