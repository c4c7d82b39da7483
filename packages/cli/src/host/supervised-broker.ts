// The process of one broker of a host: its command line, its share of the memory, and its restarts.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { BACKOFF, backoffMs } from '@tidemark/async';
import { memoryLimitBytes, type createLogger } from '@tidemark/broker';
import { parseProperties, type BrokerConfig } from '@tidemark/config';
import { restartOnExit, ServerProcess, type ListenerAddresses } from '@tidemark/launcher';
import { isHeapLimitGiven, serverHeapMib } from '../heap-limit.ts';
import type { HostBroker } from './host-layout.ts';
import type { MonitoredBroker } from './host-monitor.ts';

/** The maximum is long, because each start may have to recover the logs. */
const RESTART_BACKOFF = { ...BACKOFF.restart, maxMs: 30_000 };
/** The backoff starts again if a broker was ready for this long. */
const STABLE_MS = 60_000;

export type HostLogger = ReturnType<typeof createLogger>;

interface HostOptions {
  readonly config: BrokerConfig;
  /** The options of `tidemark server` that name the configuration. */
  readonly args: readonly string[];
  /** The number of brokers on the host. */
  readonly count: number;
  readonly log: HostLogger;
}

/**
 * The heap of each of `count` brokers in MiB, or undefined if this process has a limit, which they inherit.
 */
export function heapMib(count: number): number | undefined {
  return isHeapLimitGiven() ? undefined : serverHeapMib(memoryLimitBytes() / count);
}

export class SupervisedBroker implements MonitoredBroker {
  readonly nodeId: number;
  readonly isNew: boolean;
  /** Resolves when the broker is ready for the first time. */
  readonly ready: Promise<void>;
  http: string | undefined;
  restarts = 0;
  readonly #server: ServerProcess;
  readonly #host: HostOptions;
  #onReady: () => void = () => undefined;
  #pid: number | undefined;
  #readyAtMs = Infinity;
  #failures = 0;
  #clusterId: string | undefined;

  constructor({ nodeId, isNew, settings }: HostBroker, host: HostOptions) {
    this.nodeId = nodeId;
    this.isNew = isNew;
    this.#host = host;
    this.ready = new Promise((resolve) => (this.#onReady = resolve));
    const heap = heapMib(host.count);
    this.#server = new ServerProcess(process.cwd(), {
      command: [
        ...process.execArgv,
        ...(heap === undefined ? [] : [`--max-old-space-size=${heap}`]),
        process.argv[1]!,
      ],
      args: [...host.args, '--in-host'],
      settings: () => ({
        ...settings,
        ...(this.#clusterId === undefined ? {} : { 'cluster.id': this.#clusterId }),
      }),
      environment: process.env,
      stderr: 'inherit',
      onSpawn: (pid) => (this.#pid = pid),
      onListening: ({ HTTP }) => (this.http = HTTP),
    });
  }

  /** Available once the broker is ready. */
  get description(): { nodeId: number; pid: number | undefined; addresses: ListenerAddresses } {
    return { nodeId: this.nodeId, pid: this.#pid, addresses: this.#server.listeners };
  }

  /** Rejects if the process exits before it is ready. */
  async start(): Promise<void> {
    await this.#server.start();
    this.#readyAtMs = performance.now();
    this.#onReady();
  }

  /** Starts the broker unless it `isStarted`, and restarts it until `stopped` resolves. */
  async keep(stopped: Promise<'aborted'>, isStarted: boolean): Promise<void> {
    const { config, log } = this.#host;
    const restart = async (): Promise<void> => {
      if (config.get('cluster.id') === '') this.#clusterId ??= await storedClusterId(config);
      // A failed start can be ignored here: the broker has logged the cause, and `restartOnExit` handles its
      // exit.
      await this.start().catch(() => undefined);
    };
    if (!isStarted && (await Promise.race([stopped, restart()])) === 'aborted') return;
    await restartOnExit(this.#server, stopped, {
      restart,
      onExit: (how) => {
        if (performance.now() - this.#readyAtMs >= STABLE_MS) this.#failures = 0;
        this.#readyAtMs = Infinity;
        this.http = undefined;
        this.restarts++;
        const pauseMs = Math.round(backoffMs(RESTART_BACKOFF, ++this.#failures, Math.random));
        log.error({ node: this.nodeId, pid: this.#pid, how, pauseMs }, 'a broker has exited; restarting it');
        return pauseMs;
      },
    });
  }

  /** Returns false if the broker was serving and did not shut down cleanly. */
  async stop(): Promise<boolean> {
    const wasReady = this.#readyAtMs < Infinity;
    this.http = undefined;
    return (await this.#server.stop()) === 0 || !wasReady;
  }
}

/**
 * Reads the cluster ID that a standalone first broker has generated. Returns undefined until that broker has
 * written it to meta.properties.
 */
async function storedClusterId(config: BrokerConfig): Promise<string | undefined> {
  const text = await readFile(join(config.get('log.dirs')[0]!, 'meta.properties'), 'utf8').catch(() => '');
  return parseProperties(text).find(({ name }) => name === 'cluster.id')?.value;
}
