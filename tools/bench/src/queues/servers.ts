// The servers of the queue benchmark: Tidemark's brokers, one Redis, or NATS with JetStream.
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Admin } from '@tidemark/client/admin';
import { freePorts } from '@tidemark/launcher';
import { outputOf } from '../child.ts';
import { startTidemark } from '../tidemark-system.ts';
import { deleteStreams } from './jetstream-client.ts';

export interface QueueServers {
  readonly pids: readonly number[];
  /** Separated by commas. */
  readonly addresses: string;
  /** Deletes all queues. */
  clear(): Promise<void>;
  stop(): unknown;
}

const MAX_SECONDS = 60;
const POLL_MS = 20;

/** `before` is a checkout with another build. */
export async function startBrokers(brokers: number, fsync: boolean, before?: string): Promise<QueueServers> {
  const settings = [
    `flush.policy=${fsync ? 'ack' : 'os'}`,
    // Otherwise the files of one load are deleted during a later one.
    'log.segment.delete.delay.ms=0',
  ];
  const system = await startTidemark({ brokers, maxSeconds: MAX_SECONDS, before, settings });
  const addresses = system.servers!;
  const clear = async (): Promise<void> => {
    await using admin = new Admin({ brokers: addresses.split(',') });
    const { queues } = admin;
    await Promise.all((await queues.list()).map(({ name }) => queues.delete(name)));
  };
  return { pids: system.pids, addresses, clear, stop: () => system.stop() };
}

export async function startRedis(directory: string, fsync: boolean): Promise<QueueServers> {
  const port = `${(await freePorts(1))[0]}`;
  const settings = {
    port,
    bind: '127.0.0.1',
    dir: directory,
    save: '',
    appendonly: 'yes',
    appendfsync: fsync ? 'always' : 'no',
    // A rewrite would slow Redis down, and need more memory.
    'auto-aof-rewrite-percentage': '0',
  };
  const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value]);
  const redis = spawn('redis-server', args, { stdio: ['ignore', 'pipe', 'inherit'] });
  await new Promise<void>((resolve, reject) => {
    redis.on('error', reject);
    redis.on('exit', (code) => reject(new Error(`redis-server exited with ${code}`)));
    createInterface({ input: redis.stdout }).on('line', (line) => {
      if (line.includes('Ready to accept connections')) resolve();
    });
  });
  const command = (...words: string[]): Promise<string> =>
    outputOf('redis-cli', ['-p', port, ...words], MAX_SECONDS * 1_000);
  const clear = async (): Promise<void> => {
    await command('flushall', 'sync');
    await command('bgrewriteaof');
    while ((await command('info', 'persistence')).includes('aof_rewrite_in_progress:1')) await sleep(POLL_MS);
  };
  return { pids: [redis.pid!], addresses: `127.0.0.1:${port}`, clear, stop: () => redis.kill('SIGKILL') };
}

/** `folder` is that of `installJetStream`. `fsync` needs NATS 2.10 or newer. */
export async function startNats(folder: string, count: number, fsync: boolean): Promise<QueueServers> {
  const free = (await freePorts(3 * count)).map((port) => `127.0.0.1:${port}`);
  const [clients, routes, monitors] = [free.splice(0, count), free.splice(0, count), free];
  const servers = clients.map((listen, at) => {
    const name = `nats-${at}`;
    const cluster = { name: 'bench', listen: routes[at], routes: routes.map((route) => `nats://${route}`) };
    const config = {
      server_name: name,
      listen,
      http: monitors[at],
      log_file: join(folder, `${name}.log`),
      jetstream: { store_dir: join(folder, name), ...(fsync && { sync_interval: 'always' }) },
      ...(count > 1 && { cluster }),
    };
    const file = join(folder, `${name}.conf`);
    writeFileSync(file, JSON.stringify(config, null, 2));
    return spawn('nats-server', ['--config', file], { stdio: ['ignore', 'ignore', 'inherit'] });
  });
  const stop = (): void => servers.forEach((server) => server.kill('SIGKILL'));
  const endMs = performance.now() + MAX_SECONDS * 1_000;
  for (const monitor of monitors) {
    while ((await fetch(`http://${monitor}/healthz`).catch(() => undefined))?.ok !== true) {
      if (performance.now() > endMs || servers.some(({ exitCode }) => exitCode !== null)) {
        stop();
        throw new Error(`nats-server has exited, or was not ready within ${MAX_SECONDS} s`);
      }
      await sleep(POLL_MS);
    }
  }
  const addresses = clients.join(',');
  return {
    pids: servers.map(({ pid }) => pid!),
    addresses,
    clear: () => deleteStreams(folder, addresses),
    stop,
  };
}
