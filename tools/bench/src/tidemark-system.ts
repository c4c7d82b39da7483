// Measures Tidemark as users run it: `tidemark server` processes with their own directories, on ports chosen
// by the system, measured with `tidemark bench`.
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cliOf, LocalCluster, type ServerSettings } from '@tidemark/launcher';
import { minInSyncReplicas, type Cell, type ProduceMeasurement, type Throughput } from './cell.ts';
import { run } from './child.ts';
import type { MeasuredSystem } from './system.ts';

const IN_SYNC_MS = 120_000;
export const CLI = cliOf(fileURLToPath(new URL('../../..', import.meta.url)));
/**
 * The servers share the session and the environment of this process, like the systems that they are compared
 * with.
 */
export const PROCESS_OPTIONS = { isDetached: false, environment: process.env, timeoutMs: 30_000 };

interface BenchOutput {
  readonly recordsPerSecond: number;
  readonly megabytesPerSecond: number;
  readonly latency?: { readonly p50Ms: number; readonly p99Ms: number; readonly p999Ms: number };
}

/** One broker of this build without a PEER listener. Its client port changes at each start. */
export function startSingleBroker(settings: ServerSettings = {}): Promise<LocalCluster> {
  return LocalCluster.start({
    ...PROCESS_OPTIONS,
    command: [CLI],
    nodes: 1,
    listeners: [],
    settings: { listeners: 'CLIENT://127.0.0.1:0', 'logging.level': 'warn', ...settings },
  });
}

export interface TidemarkSystem extends MeasuredSystem {
  produce(topic: string, cell: Cell): Promise<ProduceMeasurement>;
  consume(topic: string, cell: Cell): Promise<Throughput>;
}

export interface TidemarkOptions {
  readonly brokers: number;
  /** Limit of one command. */
  readonly maxSeconds: number;
  /** Adds a listener for Kafka clients. */
  readonly kafkaListener?: boolean;
  /** A checkout with another build. Default: this one. */
  readonly before?: string | undefined;
  /** The Node binary of the servers. Default: that of this process. */
  readonly node?: string;
  /** Further settings of the brokers, such as `flush.policy=os`. */
  readonly settings?: readonly string[];
  /** Further environment variables of the brokers. */
  readonly environment?: Readonly<Record<string, string>> | undefined;
}

export async function startTidemark(options: TidemarkOptions): Promise<TidemarkSystem> {
  const { brokers, maxSeconds, kafkaListener = false, before, node, settings = [] } = options;
  const command = before === undefined ? CLI : cliOf(before);
  // With PEER, a node expects others to join, and waits for three brokers before it creates the topics of
  // groups and queues.
  const peer =
    brokers > 1 || settings.some((text) => text.startsWith('host.brokers=')) ? (['PEER'] as const) : [];
  const cluster = await LocalCluster.start({
    ...PROCESS_OPTIONS,
    environment: { ...process.env, ...options.environment },
    command: [command],
    // The servers have another working directory.
    execPath: node?.includes('/') === true ? resolve(node) : node,
    nodes: brokers,
    // Earlier builds may not have a Kafka listener.
    listeners: kafkaListener ? ['CLIENT', 'KAFKA', ...peer] : ['CLIENT', ...peer],
    settings: { 'logging.level': 'warn', ...Object.fromEntries(settings.map(parseSetting)) },
  });
  const bootstrap = cluster.addresses().join(',');
  const kafkaServers = kafkaListener ? cluster.addresses('KAFKA').join(',') : undefined;
  const cli = async (...args: readonly string[]): Promise<string> => {
    const result = await run(process.execPath, [command, ...args, '--brokers', bootstrap], {
      maxMs: maxSeconds * 1_000,
    });
    if (result.code === 0 && !result.timedOut) return result.stdout;
    const why = result.timedOut ? `did not finish within ${maxSeconds} s` : `exited with ${result.code}`;
    throw new Error(
      `tidemark ${args.slice(0, 2).join(' ')} ${why}: ${result.stderr.trim().split('\n').slice(-2).join(' ')}`,
    );
  };
  const inSync = async (): Promise<void> => {
    const endMs = performance.now() + IN_SYNC_MS;
    for (;;) {
      const listed = await cli('partition', 'list', '--under-replicated', '-o', 'json');
      if ((JSON.parse(listed) as readonly unknown[]).length === 0) return;
      if (performance.now() > endMs) throw new Error(`replicas not in sync within ${IN_SYNC_MS / 1_000} s`);
    }
  };
  const bench = async (
    kind: string,
    topic: string,
    cell: Cell,
    ...more: readonly string[]
  ): Promise<BenchOutput> => {
    const load = ['--topic', topic, '--records', String(cell.records), '--size', String(cell.sizeBytes)];
    return JSON.parse(
      await cli('bench', kind, ...load, ...more, '--no-progress', '-o', 'json'),
    ) as BenchOutput;
  };
  return {
    name: before === undefined ? 'tidemark' : 'before',
    servers: bootstrap,
    kafkaServers,
    pids: cluster.nodes.map(({ pid }) => pid),
    createTopic: async (topic, cell) => {
      const shape = ['-p', String(cell.partitions), '-r', String(cell.replicas)];
      const configs = [`flush.policy=${cell.flush}`, `min.insync.replicas=${minInSyncReplicas(cell)}`];
      await cli('topic', 'create', topic, ...shape, ...configs.flatMap((config) => ['-c', config]));
      if (cell.replicas > 1) await inSync();
    },
    produce: async (topic, cell): Promise<ProduceMeasurement> => {
      const rate = cell.rate === undefined ? [] : ['--rate', String(cell.rate)];
      const output = await bench('produce', topic, cell, '--acks', cell.acks, ...rate);
      const { recordsPerSecond, megabytesPerSecond, latency } = output;
      if (latency === undefined) throw new Error('tidemark bench produce printed no latencies');
      const { p50Ms, p99Ms, p999Ms } = latency;
      return { recordsPerSecond, megabytesPerSecond, p50Ms, p99Ms, p999Ms };
    },
    consume: async (topic, cell): Promise<Throughput> => {
      const { recordsPerSecond, megabytesPerSecond } = await bench('consume', topic, cell);
      return { recordsPerSecond, megabytesPerSecond };
    },
    deleteTopic: async (topic) => {
      await cli('topic', 'delete', topic, '-y');
    },
    checkRunning: () => {
      const ended = cluster.nodes.find(({ isRunning }) => !isRunning);
      if (ended !== undefined) throw new Error(`Tidemark exited: ${ended.stderr.trim().split('\n').at(-1)}`);
    },
    stop: async () => {
      await cluster.stop();
      await cluster.dispose();
    },
  };
}

function parseSetting(text: string): readonly [name: string, value: string] {
  const [name = '', ...value] = text.split('=');
  return [name, value.join('=')];
}
