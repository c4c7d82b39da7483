// Creates what a request needs in order to succeed, such as a group with a member or an open transaction.

import { setTimeout as delay } from 'node:timers/promises';
import { Channel, methodSchemas, type MethodSchema } from '@tidemark/grpc';
import { kafkaApis } from '@tidemark/kafka';
import { scramKeysOf } from '@tidemark/net';
import { batchOf } from '../../../packages/server/broker/test/harness.ts';
import { RawClient } from '../../../packages/server/kafka/test/raw-client.ts';
import { PARTITION_COUNT, QUEUE, TOPIC } from './filled-requests.ts';
import { ACCEPTED, outcomeOf } from './open-calls.ts';

export const INDEXES = Array.from({ length: PARTITION_COUNT }, (_, at) => at);
export const PARTITIONS = INDEXES.map((partition) => ({ topic: TOPIC, partition }));
export const BYTES = Buffer.from('x');
export const BATCH = batchOf(['x']);
export const TIMEOUT_MS = 60_000;
export const USER = { user: 'alice', mechanism: 'SCRAM-SHA-256', password: 'secret' } as const;
export const JOIN = {
  sessionTimeoutMs: 1_800_000,
  rebalanceTimeoutMs: 1_800_000,
  groupInstanceId: 'instance',
  protocolType: 'test',
  protocols: [{ name: 'test', metadata: BYTES }],
};

export const methodOf = (name: string): MethodSchema =>
  methodSchemas().find(({ path }) => path.endsWith(`/${name}`))!;

interface Producer {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

async function many(create: () => Promise<string>): Promise<readonly string[]> {
  const names: string[] = [];
  while (names.length < 1000) names.push(...(await Promise.all(Array.from({ length: 20 }, create))));
  return names;
}

export class Scene {
  topicId = '';
  readonly folder: string;
  readonly #ports: Readonly<Record<string, number>>;
  readonly #channels = new Map<string, Channel>();
  readonly #shared = new Map<string, Promise<unknown>>();
  readonly #kafkaClients: RawClient[] = [];
  #nameCount = 0;

  constructor(ports: Readonly<Record<string, number>>, folder: string) {
    this.folder = folder;
    this.#ports = ports;
  }

  /** Creates the topic with one record in each partition, the queue, the user and the coordinators. */
  async prepare(): Promise<void> {
    this.topicId = (await this.topic(TOPIC, PARTITION_COUNT)).topicId;
    await this.queue(QUEUE);
    await this.call('FindCoordinator', { groupIds: ['any'] });
    await this.call('FindTransactionCoordinators', { transactionalIds: ['any'] });
    await this.call('AlterScramCredentials', { upsertions: [await this.credential(USER.user)] });
    await Promise.all(
      PARTITIONS.map((each) => this.call('ProduceRecords', { ...each, records: [{ value: BYTES }] })),
    );
    this.disconnect();
  }

  disconnect(): void {
    for (const channel of this.#channels.values()) channel.close();
    this.#channels.clear();
    for (const client of this.#kafkaClients.splice(0)) client.socket.destroy();
  }

  /** Retries while the node is busy or loads a coordinator, and throws other errors. */
  async call<Response>(name: string, request: object, listener = 'CLIENT'): Promise<Response> {
    const channel = this.#channels.get(listener) ?? new Channel(`127.0.0.1:${this.#ports[listener]}`);
    this.#channels.set(listener, channel);
    const untilMs = Date.now() + TIMEOUT_MS;
    for (;;) {
      const response = channel.unary(methodOf(name), request, { timeoutMs: TIMEOUT_MS });
      const outcome = await response.then(outcomeOf, String);
      if (outcome === ACCEPTED) return (await response) as Response;
      if (!/"retriable":true|RESOURCE_EXHAUSTED/.test(outcome) || Date.now() > untilMs)
        throw new Error(`${name}: ${outcome}`);
      await delay(20);
    }
  }

  /** Returns a name that was not used before. */
  name(): string {
    return `name-${++this.#nameCount}`;
  }

  /** Creates something that all requests can share. */
  once<T>(key: string, create: () => Promise<T>): Promise<T> {
    if (!this.#shared.has(key)) this.#shared.set(key, create());
    return this.#shared.get(key) as Promise<T>;
  }

  async topic(name = this.name(), partitionCount = 1): Promise<{ name: string; topicId: string }> {
    const request = { topics: [{ name, partitionCount, replicationFactor: 1 }], timeoutMs: TIMEOUT_MS };
    const { results } = await this.call<{ results: [{ topicId: string }] }>('CreateTopics', request);
    return { name, topicId: results[0].topicId };
  }

  async queue(queue = this.name()): Promise<{ queue: string }> {
    await this.call('DeclareQueue', { queue });
    return { queue };
  }

  async job(): Promise<{ queue: string; id: string }> {
    const id = this.name();
    await this.call('AddJobs', { queue: QUEUE, jobs: [{ id, data: BYTES }] });
    return { queue: QUEUE, id };
  }

  async credential(user: string): Promise<object> {
    const { mechanism, password } = USER;
    return { user, mechanism, ...(await this.once('keys', () => scramKeysOf(mechanism, password, 4096))) };
  }

  async namespace(): Promise<{ namespace: string }> {
    const namespace = this.name();
    await this.call('AlterNamespace', { namespace, create: true, allowAnonymous: true });
    return { namespace };
  }

  /** Returns the ID of a new group that has an offset for each partition, and no members. */
  async group(offsets = PARTITIONS): Promise<string> {
    const groupId = this.name();
    await this.call('CommitOffsets', { groupId, generationId: -1, offsets });
    return groupId;
  }

  sharedGroup(): Promise<string> {
    return this.once('group', () => this.group());
  }

  /** Returns the ID of a share group without members that consumes the partitions. */
  async shareGroup(partitions = PARTITIONS): Promise<string> {
    const groupId = this.name();
    await this.call('AlterShareGroupOffsets', { groupId, partitions });
    return groupId;
  }

  idleShareGroup(): Promise<string> {
    return this.once('idle share group', () => this.shareGroup());
  }

  manyGroups(): Promise<readonly string[]> {
    return this.once('groups', () => many(() => this.group(PARTITIONS.slice(0, 1))));
  }

  manyTransactionalIds(): Promise<readonly string[]> {
    return this.once('producers', () => many(async () => (await this.producer()).transactionalId));
  }

  /** Returns a member of the share group that all requests share. */
  async shareMember(): Promise<{ groupId: string; memberId: string }> {
    const member = {
      groupId: await this.once('share group', () => this.shareGroup()),
      memberId: this.name(),
    };
    const client = await this.kafkaClient();
    await client.call(kafkaApis.shareGroupHeartbeat, 1, {
      ...member,
      rackId: null,
      subscribedTopicNames: [TOPIC],
    });
    return member;
  }

  /** Returns the only member of a new classic group. */
  async member(): Promise<{ groupId: string; memberId: string; generationId: number }> {
    const groupId = this.name();
    const { memberId, generationId } = await this.call<{ memberId: string; generationId: number }>(
      'JoinGroup',
      { ...JOIN, groupId },
    );
    return { groupId, memberId, generationId };
  }

  /** Returns the ID of a new group with the consumer protocol, whose member has all partitions. */
  async consumerGroup(): Promise<string> {
    const request = this.consumerJoin();
    await this.call('ConsumerGroupHeartbeat', request);
    return request.groupId;
  }

  consumerJoin() {
    const subscription = { subscribedTopics: { names: [TOPIC] }, ownedPartitions: { partitions: [] } };
    return { groupId: this.name(), memberId: this.name(), rebalanceTimeoutMs: TIMEOUT_MS, ...subscription };
  }

  async producer(options = {}): Promise<Producer> {
    const transactionalId = this.name();
    const request = { transactionalId, transactionTimeoutMs: 900_000, ...options };
    const { producerId, producerEpoch } = await this.call<Producer>('InitProducerId', request);
    return { transactionalId, producerId, producerEpoch };
  }

  /** Returns a producer whose transaction is open. */
  async transaction(): Promise<Producer> {
    const producer = await this.producer();
    await this.call('TxnOffsetCommit', {
      ...producer,
      transactionVersion: 2,
      groupId: this.name(),
      generationId: -1,
      offsets: PARTITIONS.slice(0, 1),
    });
    return producer;
  }

  async kafkaClient(): Promise<RawClient> {
    const client = await RawClient.connect(this.#ports['KAFKA']!);
    this.#kafkaClients.push(client);
    return client;
  }
}
