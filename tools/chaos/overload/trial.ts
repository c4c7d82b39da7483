// What the loads need from their cluster: topics, client processes, and observations of the nodes.
import { LineProcess, LOAD_PROGRAM, type Counts } from '@tidemark/bench';
import { Admin } from '@tidemark/client/admin';
import { print, processUsage } from '@tidemark/harness';
import { eventually } from '../../../test/eventually.ts';
import { fullIsr } from '../in-sync.ts';
import { WORKER_ENVIRONMENT } from '../worker-process.ts';
import { NODE_IDS, type Deployment } from './deployment.ts';
import type { Leadership } from './verdict.ts';

export const PATIENCE_MS = 90_000;
const SAMPLE_INTERVAL_MS = 250;
const MAX_PRINTED_KINDS = 6;

/** The lists have a value for each node. */
export interface NodeFigures {
  readonly cpuSeconds: number;
  readonly peakRssBytes: readonly number[];
  /** The longest delay of the event loop. It includes the time in which other processes had the CPU. */
  readonly longestTurnMs: readonly number[];
  /** Warnings and errors. */
  readonly logged: Counts;
}

export class Trial {
  readonly deployment: Deployment;
  readonly admin: Admin;
  readonly #topics: string[] = [];
  readonly #clients: { close(): Promise<void> }[] = [];

  constructor(deployment: Deployment) {
    this.deployment = deployment;
    this.admin = new Admin({ brokers: deployment.own.grpc });
  }

  /** Whether all brokers are registered, and none is fenced. */
  async isComplete(): Promise<boolean> {
    const { brokers } = await this.admin.cluster.describe();
    return brokers.filter(({ fenced }) => !fenced).length === NODE_IDS.length;
  }

  async untilComplete(): Promise<void> {
    await eventually('all brokers', () => this.isComplete(), PATIENCE_MS);
  }

  /** Creates each topic, and the queue that the generators use with it. Every node leads some partitions. */
  async createTopics(names: readonly string[], partitions: number): Promise<void> {
    await this.untilComplete();
    for (const name of names) {
      await this.admin.topics.create({ name, partitions });
      await this.admin.queues.declare(`${name}-jobs`, {});
    }
    this.#topics.push(...names);
    await fullIsr(this.admin, names, NODE_IDS.length, PATIENCE_MS);
  }

  /** Starts the Go program. Its gRPC calls go to node 1, unless `flags` name other addresses. */
  startGo<Request, Response>(
    flags: readonly string[],
    hasOwnAddress: boolean,
  ): LineProcess<Request, Response> {
    const { grpc, kafka } = this.deployment.forClients;
    const command = [LOAD_PROGRAM, `-grpc=${grpc[0]}`, `-brokers=${kafka.join(',')}`, ...flags];
    return this.start(command, hasOwnAddress);
  }

  start<Request, Response>(
    command: readonly string[],
    hasOwnAddress = false,
  ): LineProcess<Request, Response> {
    const client = new LineProcess<Request, Response>(
      this.deployment.asClient(command, hasOwnAddress),
      WORKER_ENVIRONMENT,
    );
    this.#clients.push(client);
    return client;
  }

  leadership(names: readonly string[] = this.#topics): Promise<Leadership> {
    const read = async (): Promise<Leadership> => {
      const { term } = await this.admin.cluster.describeQuorum();
      const topics = await this.admin.topics.describeMany(names);
      const partitions = topics.flatMap(({ name, error, partitions: all }) => {
        if (error !== undefined) throw error;
        return all.map((each) => [`${name}-${each.partition}`, each] as const);
      });
      return { term, partitions: Object.fromEntries(partitions) };
    };
    return eventually('the leaders', read, PATIENCE_MS);
  }

  /** Measures the nodes during `work`. Rejects if one of them is not running afterwards. */
  async observe<Result>(work: () => Promise<Result>): Promise<[Result, NodeFigures]> {
    await this.#longestTurns();
    await this.deployment.takeLog();
    const peakRssBytes = NODE_IDS.map(() => 0);
    // A node that restarts has several processes.
    const cpuSecondsByPid = new Map<number, number>();
    const cpuSeconds = (): number => [...cpuSecondsByPid.values()].reduce((sum, each) => sum + each, 0);
    const sample = () =>
      this.deployment.pids.map((pid, at) => {
        const usage = usageIfRunning(pid);
        peakRssBytes[at] = Math.max(peakRssBytes[at]!, usage?.rssBytes ?? 0);
        if (usage !== undefined) cpuSecondsByPid.set(pid, usage.cpuSeconds);
        return usage;
      });
    sample();
    const cpuSecondsBefore = cpuSeconds();
    const sampler = setInterval(sample, SAMPLE_INTERVAL_MS);
    const result = await work().finally(() => clearInterval(sampler));
    const after = sample();
    const logged: Record<string, number> = {};
    const log = await this.deployment.takeLog();
    for (const { level, msg } of log) if (level !== 'info') logged[msg] = (logged[msg] ?? 0) + 1;
    if (after.includes(undefined)) {
      printCounts('logged', logged);
      for (const line of log.filter(({ msg }) => msg.startsWith('the process exits')))
        print(JSON.stringify(line));
      throw new Error(`node ${after.indexOf(undefined) + 1} has ended`);
    }
    const longestTurnMs = await this.#longestTurns();
    return [result, { cpuSeconds: cpuSeconds() - cpuSecondsBefore, peakRssBytes, longestTurnMs, logged }];
  }

  /** Ends the clients, but not the nodes. */
  async close(): Promise<void> {
    await Promise.all([this.admin, ...this.#clients].map((client) => client.close()));
  }

  /** The metric covers the time since it was last read. */
  #longestTurns(): Promise<readonly number[]> {
    const read = async (address: string): Promise<number> => {
      const page = await (await fetch(`http://${address}/metrics`)).text();
      return 1_000 * Number(/^tidemark_event_loop_delay_seconds\{.*"max".*\} (.+)$/m.exec(page)?.[1]);
    };
    const { http } = this.deployment.own;
    return Promise.all(http.map((address) => eventually('the metrics', () => read(address), PATIENCE_MS)));
  }
}

function usageIfRunning(pid: number): ReturnType<typeof processUsage> | undefined {
  try {
    return processUsage(pid);
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}

/** Prints the most frequent kinds. */
export function printCounts(title: string, counts: Counts): void {
  const sorted = Object.entries(counts).sort(([, a], [, b]) => b - a);
  for (const [kind, number] of sorted.slice(0, MAX_PRINTED_KINDS)) print(`  ${title}: ${number} × ${kind}`);
}

export const perNode = (values: readonly number[], unit = 1): string =>
  values.map((value) => Math.round(value / unit)).join('/');
