// A node that writes or reads the fixtures of a release, with its clients. All of them run at a given date
// instead of today's, so retention, expiry and schedules do the same whenever a test runs.
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { connect, Consumer, Producer, stringDeserializer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import type { Clock } from '@tidemark/core';
import { nodeClock } from '@tidemark/grpc';
import { freePorts, type ServerSettings } from '@tidemark/launcher';
import { ServerProcess } from '../integration/start-server.ts';

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;

/** The date at which the fixtures of all releases begin. Writing them takes far less than ten minutes. */
export const WRITTEN_AT_MS = Date.UTC(2025, 0, 6);

export const CLUSTER_ID = 'fixture';

/** The size at which tiered storage ends an object. */
export const OBJECT_BYTES = 1_024;

const SETTINGS: ServerSettings = {
  'listener.security.protocol.map': 'CLIENT:PLAINTEXT,CLIENT_SASL:SASL_PLAINTEXT',
  'client.http.enable': 'true',
  'authorizer.class.name': 'StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  // An object has half the size of the cache.
  'remote.log.cache.bytes': `${2 * OBJECT_BYTES}`,
  'remote.backup.secret': 'the secret of the fixtures',
  'transaction.max.timeout.ms': `${DAY_MS}`,
  // Members stay in their groups, however slow the machine is.
  'group.consumer.session.timeout.ms': `${30 * MINUTE_MS}`,
  'group.initial.rebalance.delay.ms': '0',
};

type ProducerConfig = ConstructorParameters<typeof Producer>[0]['config'];
type ConsumerConfig = ConstructorParameters<typeof Consumer>[0]['config'];

export class FixtureNode {
  readonly server: ServerProcess;
  readonly admin: Admin;
  readonly tidemark: ReturnType<typeof connect>;
  /** Without options. */
  readonly plain: Producer;
  readonly #saslAddress: string;
  readonly #clock: Clock;
  readonly #clients: { close(options: { timeoutMs: number }): Promise<unknown> }[] = [];

  private constructor(server: ServerProcess, saslAddress: string, offsetMs: number) {
    this.server = server;
    this.#saslAddress = saslAddress;
    this.#clock = { ...nodeClock, wallMs: () => Date.now() + offsetMs };
    this.admin = this.#track(new Admin(this.#options()));
    this.tidemark = connect(server.address, {
      clock: this.#clock,
      config: { 'client.id': 'fixture' },
      // Handlers fail on purpose, and the checks find the states of their jobs.
      onError: () => undefined,
    });
    this.plain = this.producer();
  }

  /** The node uses the folders `data` and `bucket` in `folder`. */
  static async start(folder: string, nowMs: number, settings: ServerSettings = {}): Promise<FixtureNode> {
    const offsetMs = nowMs - Date.now();
    const [client, sasl] = await freePorts(2);
    await mkdir(join(folder, 'bucket'), { recursive: true });
    const server = new ServerProcess(folder, {
      nodeOptions: ['--import', new URL('shift-clock.js', import.meta.url).href],
      environment: { CLOCK_OFFSET_MS: `${offsetMs}` },
      settings: {
        ...SETTINGS,
        listeners: `CLIENT://127.0.0.1:${client},CLIENT_SASL://127.0.0.1:${sasl}`,
        'remote.log.storage.url': pathToFileURL(join(folder, 'bucket')).href,
        ...settings,
      },
    });
    await server.start();
    return new FixtureNode(server, `127.0.0.1:${sasl}`, offsetMs);
  }

  producer(config: ProducerConfig = {}): Producer {
    return this.#track(new Producer(this.#options(config)));
  }

  consumer(groupId?: string, config: ConsumerConfig = {}): Consumer<string, string> {
    return this.#track(
      new Consumer({
        ...this.#options({
          'auto.offset.reset': 'earliest',
          'enable.auto.commit': false,
          ...config,
        } as const),
        ...(groupId !== undefined && { groupId }),
        keyDeserializer: stringDeserializer,
        valueDeserializer: stringDeserializer,
      }),
    );
  }

  logIn(
    user: string,
    password: string,
    mechanism: 'SCRAM-SHA-256' | 'SCRAM-SHA-512' = 'SCRAM-SHA-256',
  ): Admin {
    const options = this.#options({
      'security.protocol': 'SASL_PLAINTEXT',
      'sasl.mechanism': mechanism,
      'sasl.username': user,
      'sasl.password': password,
    } as const);
    return this.#track(new Admin({ ...options, brokers: [this.#saslAddress] }));
  }

  /** Makes a unary call of `tidemark.v1.QueueService`. The request and the response are protobuf's JSON. */
  async callQueueService(method: string, request: object): Promise<unknown> {
    const response = await fetch(`http://${this.server.address}/tidemark.v1.QueueService/${method}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(request),
    });
    const text = await response.text();
    if (!response.ok || text.includes('"error":')) throw new Error(`${method} has failed: ${text}`);
    return JSON.parse(text);
  }

  /** The committed records of a partition, from its start to the one with the value `last`. */
  async readUntil(topic: string, last: string, partition = 0) {
    const consumer = this.consumer(undefined, { 'isolation.level': 'read_committed' });
    consumer.assign([{ topic, partition, position: 'start' }]);
    const records = [];
    for await (const record of consumer.records({ signal: AbortSignal.timeout(2 * MINUTE_MS) })) {
      records.push(record);
      if (record.value === last) break;
    }
    await consumer.close();
    return records;
  }

  async valuesUntil(topic: string, last: string): Promise<(string | null)[]> {
    return (await this.readUntil(topic, last)).map(({ value }) => value);
  }

  /** Closes the clients, and shuts the node down. */
  async close(): Promise<void> {
    await Promise.all([
      this.tidemark.close(),
      ...this.#clients.map((client) => client.close({ timeoutMs: 0 })),
    ]);
    await this.server.stop();
  }

  #options<Config extends object>(config = {} as Config) {
    return {
      brokers: [this.server.address],
      clock: this.#clock,
      config: { 'client.id': 'fixture', ...config },
    };
  }

  #track<Client extends { close(): Promise<unknown> }>(client: Client): Client {
    this.#clients.push(client);
    return client;
  }
}
