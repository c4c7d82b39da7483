// One server with the process of its application.
import { fork, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { processUsage } from '@tidemark/harness';
import { freePorts } from '@tidemark/launcher';
import { run } from '../child.ts';
import { startSingleBroker } from '../tidemark-system.ts';
import type { LoadRequest } from './client-process.ts';
import type { Load, LoadResult } from './loads.ts';

/** `ack`: fsync before each acknowledgement. `os`: no fsync. */
export type FlushPolicy = 'ack' | 'os';

interface Server {
  readonly pid: number;
  readonly address: string;
  /** Frees the memory of earlier loads, and waits for work in the background. */
  clean(): Promise<void>;
  stop(): Promise<void>;
}

const POLL_MS = 100;

export class QueueSystem {
  readonly #server: Server;
  readonly #bullMqFolder: string | undefined;
  readonly #client = fork(new URL('client-process.js', import.meta.url));
  #queueCount = 0;

  private constructor(server: Server, bullMqFolder?: string) {
    this.#server = server;
    this.#bullMqFolder = bullMqFolder;
  }

  static async tidemark(flush: FlushPolicy): Promise<QueueSystem> {
    const cluster = await startSingleBroker({ 'flush.policy': flush });
    const { pid, address } = cluster.node(1);
    return new QueueSystem({ pid, address, clean: () => Promise.resolve(), stop: () => cluster.dispose() });
  }

  static async bullMq(directory: string, flush: FlushPolicy, folder: string): Promise<QueueSystem> {
    return new QueueSystem(await startRedis(directory, flush), folder);
  }

  /** Of the server, without the page cache. */
  get rssBytes(): number {
    return processUsage(this.#server.pid).rssBytes;
  }

  /** Runs the load on a new queue. */
  async run(load: Load): Promise<LoadResult> {
    const { address } = this.#server;
    const queue = `jobs-${++this.#queueCount}`;
    const client = this.#client;
    client.send({ address, queue, bullMqFolder: this.#bullMqFolder, load } satisfies LoadRequest);
    return new Promise((resolve, reject) => {
      const fail = (): void => reject(new Error(`the load ${JSON.stringify(load)} has failed`));
      client.once('exit', fail).once('message', (result: LoadResult) => {
        client.off('exit', fail);
        resolve(result);
      });
    });
  }

  clean(): Promise<void> {
    return this.#server.clean();
  }

  async stop(): Promise<void> {
    await Promise.all([kill(this.#client), this.#server.stop()]);
  }
}

async function startRedis(directory: string, flush: FlushPolicy): Promise<Server> {
  const port = `${(await freePorts(1))[0]}`;
  const settings = {
    port,
    bind: '127.0.0.1',
    dir: directory,
    save: '',
    appendonly: 'yes',
    appendfsync: flush === 'ack' ? 'always' : 'no',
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
  const command = async (...words: string[]): Promise<string> =>
    (await run('redis-cli', ['-p', port, ...words], { maxMs: 60_000 })).stdout;
  const clean = async (): Promise<void> => {
    await command('flushall', 'sync');
    await command('bgrewriteaof');
    while ((await command('info', 'persistence')).includes('aof_rewrite_in_progress:1')) await sleep(POLL_MS);
  };
  return { pid: redis.pid!, address: `127.0.0.1:${port}`, clean, stop: () => kill(redis) };
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exited = once(child, 'exit');
  child.kill('SIGKILL');
  await exited;
}
