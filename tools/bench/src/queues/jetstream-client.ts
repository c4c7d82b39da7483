// A work queue of NATS JetStream behind the interface of the benchmark. Each queue is a stream on disk with a
// durable consumer, and the server confirms every acknowledgement. JetStream keeps no results, so a worker
// sends the result of a request as a plain message, which is neither stored nor replicated.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { installPackages } from '../npm-packages.ts';
import { RETRIES, type BenchQueue, type JobData, type QueueClient } from './libraries.ts';

/** These interfaces describe the parts of the NATS client that are used here. */
interface Connection {
  publish(subject: string, payload: string): void;
  subscribe(
    subject: string,
    options: { callback: (error: unknown, message: Pick<Message, 'json'>) => void },
  ): unknown;
  close(): Promise<void>;
}

interface Message {
  readonly info: { readonly deliveryCount: number };
  json(): unknown;
  ackAck(): Promise<unknown>;
  nak(delayMs: number): void;
}

interface JetStreamLibrary {
  jetstream(connection: Connection): {
    publish(subject: string, payload: string, options: object): Promise<{ readonly seq: number }>;
    readonly consumers: {
      get(
        stream: string,
        name: string,
      ): Promise<{ consume(options: object): Promise<AsyncIterable<Message> & { stop(): void }> }>;
    };
  };
  jetstreamManager(
    connection: Connection,
    options: object,
  ): Promise<{
    readonly streams: {
      add(config: object): Promise<unknown>;
      names(): AsyncIterable<string>;
      delete(name: string): Promise<unknown>;
    };
    readonly consumers: { add(stream: string, config: object): Promise<unknown> };
  }>;
}

const CLIENT_VERSION = '3.4.0';
const CONSUMER = 'workers';
const API_TIMEOUT_MS = 30_000;

export async function installJetStream(folder: string): Promise<void> {
  await installPackages(folder, [
    `@nats-io/transport-node@${CLIENT_VERSION}`,
    `@nats-io/jetstream@${CLIENT_VERSION}`,
  ]);
}

async function connectJetStream(folder: string, addresses: string) {
  const require = createRequire(join(folder, 'package.json'));
  const transport = require('@nats-io/transport-node') as { connect(options: object): Promise<Connection> };
  const library = require('@nats-io/jetstream') as JetStreamLibrary;
  const connection = await transport.connect({ servers: addresses.split(',') });
  const manager = await library.jetstreamManager(connection, { timeout: API_TIMEOUT_MS });
  return { connection, manager, jetStream: library.jetstream(connection) };
}

export async function deleteStreams(folder: string, addresses: string): Promise<void> {
  const { connection, manager } = await connectJetStream(folder, addresses);
  try {
    for await (const name of manager.streams.names()) await manager.streams.delete(name);
  } finally {
    await connection.close();
  }
}

/** `folder` is that of `installJetStream`. Streams and consumers have a replica on every server. */
export async function jetStreamClient(folder: string, addresses: string): Promise<QueueClient> {
  const { connection, manager, jetStream } = await connectJetStream(folder, addresses);
  const stops: (() => void)[] = [];
  const unconfirmed = new Set<Promise<unknown>>();

  const create = async (name: string): Promise<void> => {
    const replicas = addresses.split(',').length;
    await manager.streams.add({ name, retention: 'workqueue', storage: 'file', num_replicas: replicas });
    await manager.consumers.add(name, {
      durable_name: CONSUMER,
      ack_policy: 'explicit',
      max_deliver: RETRIES.attempts,
    });
  };

  /** As in Tidemark's worker, a slot is free while the acknowledgement of its last job is on its way. */
  const work = async (
    name: string,
    ...[handler, concurrency]: Parameters<BenchQueue['process']>
  ): Promise<void> => {
    const consumer = await jetStream.consumers.get(name, CONSUMER);
    const messages = await consumer.consume({ max_messages: 2 * concurrency });
    stops.push(() => messages.stop());
    const iterator = messages[Symbol.asyncIterator]();
    const runSlot = async (): Promise<void> => {
      for await (const message of { [Symbol.asyncIterator]: () => iterator }) {
        const data = message.json() as JobData & { readonly replyTo?: string };
        try {
          const result = await handler(data, message.info.deliveryCount);
          const confirmed = message.ackAck().then(() => {
            unconfirmed.delete(confirmed);
            if (data.replyTo !== undefined) connection.publish(data.replyTo, JSON.stringify(result));
          });
          unconfirmed.add(confirmed);
        } catch {
          message.nak(RETRIES.backoff);
        }
      }
    };
    await Promise.all(Array.from({ length: concurrency }, runSlot));
  };

  const queue = (name: string): BenchQueue => {
    const created = create(name);
    const add = async (data: object, options?: { readonly id?: string }) => {
      await created;
      return { id: `${(await jetStream.publish(name, JSON.stringify(data), { msgID: options?.id })).seq}` };
    };
    const replyTo = `${name}-results`;
    let onResult: (result: unknown) => void;
    connection.subscribe(replyTo, { callback: (_, message) => onResult(message.json()) });
    const unsupported = () => Promise.reject(new Error('JetStream has no flows, and keeps no results'));
    return {
      name,
      add,
      addMany: (data) => Promise.all(data.map((each) => add(each))),
      // The benchmark has one request at a time.
      request: (data) =>
        Promise.all([new Promise((resolve) => (onResult = resolve)), add({ replyTo, ...data })]),
      addFlow: unsupported,
      findResult: unsupported,
      process: (handler, concurrency) => void created.then(() => work(name, handler, concurrency)),
    };
  };

  return {
    queue,
    close: async () => {
      for (const stop of stops) stop();
      await Promise.all(unconfirmed);
      await connection.close();
    },
  };
}
