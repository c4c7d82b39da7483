// The two secured clusters of the migration suite. The guide's commands use TLS, SCRAM and ACLs. The suite
// itself prepares and inspects both through a plain listener, with kafkajs.
import { createPrivateKey, pbkdf2Sync, randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { spawnKafka } from '@tidemark/bench';
import type { RunContext } from '@tidemark/harness';
import { freePorts } from '@tidemark/launcher';
import { expect } from 'chai';
import kafkajs, { type Admin, type Kafka, type KafkaConfig, type Message, type Producer } from 'kafkajs';
import * as apis from '../../packages/server/kafka/src/generated/apis.ts';
import { KafkaClient } from '../../packages/server/kafka/test/kafka-client.ts';
import { eventually, until } from '../eventually.ts';
import { Authority } from '../integration/certificates.ts';
import { startServer } from '../integration/start-server.ts';

export const PASSWORD = 'password-of-all-users';
export const JVM_OPTIONS = ['-Xmx768m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'];

const COMMON_SETTINGS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS;User:mirror',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
  'auto.create.topics.enable': 'false',
  'group.initial.rebalance.delay.ms': '0',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
};
const LOCALHOST = { commonName: 'broker', names: ['127.0.0.1'] };
const PRODUCER = { createPartitioner: kafkajs.Partitioners.DefaultPartitioner, maxInFlightRequests: 1 };

const clientOf = (address: string, login: Partial<KafkaConfig> = {}): Kafka =>
  new kafkajs.Kafka({
    brokers: [address],
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 60_000,
    retry: { retries: 30, maxRetryTime: 1_000 },
    ...login,
  });

export class Cluster {
  readonly plain: string;
  readonly secured: string;
  readonly admin: Admin;
  readonly #producer: Producer;
  readonly #plainPort: number;
  readonly #authority: Authority;

  constructor([plain, secured]: readonly number[], authority: Authority) {
    this.#plainPort = plain!;
    this.#authority = authority;
    this.plain = `127.0.0.1:${plain}`;
    this.secured = `127.0.0.1:${secured}`;
    this.admin = clientOf(this.plain).admin();
    this.#producer = clientOf(this.plain).producer(PRODUCER);
  }

  async createTopic(topic: string, settings: Record<string, string> = {}, numPartitions = 1): Promise<void> {
    const configEntries = Object.entries(settings).map(([name, value]) => ({ name, value }));
    await this.admin.createTopics({
      waitForLeaders: false,
      topics: [{ topic, numPartitions, configEntries }],
    });
    await eventually(`the topic ${topic}`, () => this.endOffset(topic));
  }

  async endOffset(topic: string): Promise<number> {
    const offsets = await this.admin.fetchTopicOffsets(topic);
    return Number(offsets.find(({ partition }) => partition === 0)!.high);
  }

  /** Writes one compressed batch. Records go to partition 0, unless they name another. */
  async write(topic: string, ...records: readonly (string | Message)[]): Promise<void> {
    const messages = records.map((each) => ({
      partition: 0,
      ...(typeof each === 'string' ? { value: each } : each),
    }));
    await this.#producer.connect();
    await this.#producer.send({ topic, messages, compression: kafkajs.CompressionTypes.GZIP });
  }

  /** Writes a record in a transaction, as the user `shop`, which needs its ACLs. */
  async transact(topic: string, value: string, end: 'commit' | 'abort' | 'leave open'): Promise<void> {
    const producer = clientOf(this.secured, {
      ssl: { ca: readFileSync(this.#authority.file) },
      sasl: { mechanism: 'scram-sha-256', username: 'shop', password: PASSWORD },
    }).producer({ ...PRODUCER, transactionalId: 'shop-1', idempotent: true, transactionTimeout: 900_000 });
    await producer.connect();
    const transaction = await producer.transaction();
    const [sent] = await transaction.send({ topic, messages: [{ partition: 0, value }] });
    if (end !== 'leave open') {
      await transaction[end]();
      await until(async () => (await this.endOffset(topic)) > Number(sent!.baseOffset) + 1);
    }
    await producer.disconnect();
  }

  /** Commits an offset of partition 0, by default its end. */
  async commit(groupId: string, name: string, offset?: number): Promise<void> {
    const committedOffset = offset ?? (await this.endOffset(name));
    // This waits for the coordinator.
    await this.committed(groupId, name);
    const partition = { partitionIndex: 0, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' };
    const { topics } = await this.#send(apis.offsetCommit, 8, {
      groupId,
      generationIdOrMemberEpoch: -1,
      topics: [{ name, topicId: '', partitions: [partition] }],
    });
    expect(topics[0]!.partitions[0]!.errorCode).to.equal(0);
  }

  async committed(groupId: string, topic: string): Promise<number> {
    const [offsets] = await eventually('the coordinator', () =>
      this.admin.fetchOffsets({ groupId, topics: [topic] }),
    );
    return Number(offsets!.partitions.find(({ partition }) => partition === 0)!.offset);
  }

  async createUser(name: string): Promise<void> {
    const [salt, iterations] = [randomBytes(16), 4_096];
    const saltedPassword = pbkdf2Sync(PASSWORD, salt, iterations, 32, 'sha256');
    const upsertions = [{ name, mechanism: 1, iterations, salt, saltedPassword }];
    const { results } = await this.#send(apis.alterUserScramCredentials, 0, { deletions: [], upsertions });
    expect(results[0]!.errorCode).to.equal(0);
  }

  /** Allows everything on the resources with a prefix. */
  async allow(user: string, type: 'TOPIC' | 'TRANSACTIONAL_ID', prefix: string): Promise<void> {
    const rule = {
      principal: `User:${user}`,
      host: '*',
      resourceType: kafkajs.AclResourceTypes[type],
      resourceName: prefix,
      resourcePatternType: kafkajs.ResourcePatternTypes.PREFIXED,
      operation: kafkajs.AclOperationTypes.ALL,
      permissionType: kafkajs.AclPermissionTypes.ALLOW,
    };
    await this.admin.createAcls({ acl: [rule] });
  }

  /** Sets `producer_byte_rate`. The user `null` stands for the default. */
  async setQuota(user: string | null, value: number): Promise<void> {
    const entity = [{ entityType: 'user', entityName: user }];
    const ops = [{ key: 'producer_byte_rate', value, remove: false }];
    const { entries } = await this.#send(apis.alterClientQuotas, 1, { entries: [{ entity, ops }] });
    expect(entries[0]!.errorCode).to.equal(0);
  }

  readonly #send: KafkaClient['send'] = async (api, version, request) => {
    const client = await KafkaClient.connectToPort(this.#plainPort);
    return client.send(api, version, request).finally(() => client.close());
  };
}

export async function startKafka({ folder, defer }: RunContext): Promise<Cluster> {
  const authority = new Authority(folder, 'kafka-ca');
  const { certificate, key } = authority.issue(LOCALHOST, 'kafka');
  const keystore = join(folder, 'keystore.pem');
  const pkcs8 = createPrivateKey(readFileSync(key)).export({ type: 'pkcs8', format: 'pem' }) as string;
  writeFileSync(keystore, pkcs8 + readFileSync(certificate, 'utf8'));
  const ports = await freePorts(3);
  const settings = Object.entries({
    ...COMMON_SETTINGS,
    'node.id': 1,
    'process.roles': 'broker,controller',
    'controller.quorum.voters': `1@127.0.0.1:${ports[2]}`,
    'controller.listener.names': 'CONTROLLER',
    listeners: listeners(ports, 'PLAINTEXT', 'SASL_SSL', 'CONTROLLER'),
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT',
    'listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config':
      'org.apache.kafka.common.security.scram.ScramLoginModule required;',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': keystore,
    'log.dirs': join(folder, 'kafka-data'),
    'offsets.topic.replication.factor': 1,
    'transaction.state.log.replication.factor': 1,
    'transaction.state.log.min.isr': 1,
    'broker.session.timeout.ms': 600_000,
    // Tidemark does not get this default, as if the operator had overlooked it.
    'log.retention.hours': 1_000,
  }).map(([name, value]) => `${name}=${value}`);
  const kafka = await spawnKafka({
    folder,
    clusterId: 'bWlncmF0aW9uLXN1aXRlMQ',
    settings,
    jvmOptions: JVM_OPTIONS,
  });
  defer(() => kafka.kill());
  await kafka.untilReady();
  return new Cluster(ports, authority);
}

export async function startTidemark({ folder, defer }: RunContext): Promise<Cluster> {
  const authority = new Authority(folder, 'tidemark-ca');
  const { certificate, key } = authority.issue(LOCALHOST, 'tidemark');
  const ports = await freePorts(4);
  const server = await startServer({
    settings: {
      ...COMMON_SETTINGS,
      listeners: listeners(ports, 'KAFKA', 'KAFKA_USERS', 'CLIENT', 'HTTP'),
      'listener.security.protocol.map': 'KAFKA_USERS:SASL_SSL',
      'ssl.keystore.location': certificate,
      'ssl.keystore.key.location': key,
    },
  });
  defer(() => server.dispose());
  return new Cluster(ports, authority);
}

const listeners = (ports: readonly number[], ...names: readonly string[]): string =>
  names.map((name, at) => `${name}://127.0.0.1:${ports[at]}`).join();
