// RabbitMQ in the routing benchmark: a topic exchange and quorum queues, with publisher confirms and manual
// acknowledgements.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { familyOf, progress, signalOwn } from '@tidemark/harness';
import { freePorts } from '@tidemark/launcher';
import { EXCHANGE, PATTERN, type RoutingSystem, type Topology } from './load.ts';

export const AMQPLIB = 'amqplib@0.10.9';

/** The part of amqplib that is used here. */
interface Amqp {
  connect(url: string, options: object): Promise<Connection>;
}

interface Connection {
  createConfirmChannel(): Promise<Channel>;
  close(): Promise<void>;
}

interface Channel {
  assertExchange(name: string, type: string): Promise<unknown>;
  assertQueue(name: string, options: object): Promise<unknown>;
  bindQueue(queue: string, exchange: string, pattern: string): Promise<unknown>;
  prefetch(count: number): Promise<unknown>;
  consume(queue: string, onMessage: (message: object) => void): Promise<unknown>;
  ack(message: object): void;
  publish(
    exchange: string,
    key: string,
    value: Buffer,
    options: object,
    onConfirm: (error: Error | null) => void,
  ): boolean;
}

/** `folder` has amqplib, and gets the data. */
export async function startRabbitMq(
  { queues, prefetch, onDelivery }: Topology,
  folder: string,
): Promise<RoutingSystem> {
  const amqp = createRequire(join(folder, 'package.json'))('amqplib') as Amqp;
  const server = await startServer(await mkdtemp(join(folder, 'rabbitmq-')));
  const connections: Connection[] = [];
  const open = async (): Promise<Channel> => {
    const connection = await amqp.connect(server.url, { noDelay: true });
    connections.push(connection);
    return connection.createConfirmChannel();
  };
  const publisher = await open();
  await publisher.assertExchange(EXCHANGE, 'topic');
  for (const [queue, name] of queues.entries()) {
    const channel = await open();
    await channel.assertQueue(name, { durable: true, arguments: { 'x-queue-type': 'quorum' } });
    await channel.bindQueue(name, EXCHANGE, PATTERN);
    await channel.prefetch(prefetch);
    await channel.consume(name, (message) => {
      onDelivery(queue);
      channel.ack(message);
    });
  }
  return {
    pid: server.pid,
    publish: (key, value) =>
      new Promise<void>((resolve, reject) => {
        publisher.publish(EXCHANGE, key, value, { persistent: true }, (error) =>
          error === null ? resolve() : reject(error),
        );
      }),
    stop: async () => {
      await Promise.all(connections.map((connection) => connection.close()));
      await server.stop();
    },
  };
}

async function startServer(directory: string) {
  const [port, distributionPort, mapperPort] = await freePorts(3);
  const configFile = join(directory, 'rabbitmq.conf');
  await writeFile(
    configFile,
    `listeners.tcp.1 = 127.0.0.1:${port}\ndistribution.listener.interface = 127.0.0.1\n`,
  );
  const env = {
    ...process.env,
    HOME: directory,
    ERL_EPMD_ADDRESS: '127.0.0.1',
    ERL_EPMD_PORT: `${mapperPort}`,
    RABBITMQ_CONFIG_FILE: configFile,
    RABBITMQ_DIST_PORT: `${distributionPort}`,
    RABBITMQ_ENABLED_PLUGINS_FILE: join(directory, 'plugins'),
    RABBITMQ_LOG_BASE: directory,
    RABBITMQ_MNESIA_BASE: join(directory, 'data'),
    RABBITMQ_NODENAME: 'bench@localhost',
  };
  // Erlang would start its port mapper as a daemon, which outlives the run.
  const mapper = spawn('epmd', [], { env, stdio: 'ignore' });
  const server = spawn('rabbitmq-server', [], { env, cwd: directory, stdio: ['ignore', 'pipe', 'inherit'] });
  await new Promise<void>((resolve, reject) => {
    server.on('error', reject);
    server.on('exit', (code) => reject(new Error(`rabbitmq-server exited with ${code}`)));
    createInterface({ input: server.stdout }).on('line', (line) => {
      const version = /RabbitMQ \d\S+/.exec(line);
      if (version !== null) progress(version[0]);
      if (line.includes('completed with')) resolve();
    });
  });
  const stop = async (): Promise<void> => {
    const closed = once(server, 'close');
    signalOwn([...familyOf(server.pid!), mapper.pid!], 'SIGKILL');
    await closed;
    await rm(directory, { recursive: true });
  };
  return { pid: server.pid!, url: `amqp://127.0.0.1:${port}`, stop };
}
