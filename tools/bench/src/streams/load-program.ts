// Builds the Go program in `load/streams`, runs it against a system, and measures the brokers meanwhile.
import { fileURLToPath } from 'node:url';
import { familyUsage, messageOf, requirePrograms, Skipped } from '@tidemark/harness';
import { outputOf } from '../child.ts';
import type { MeasuredSystem } from '../system.ts';
import type { LoadTarget } from './turn.ts';

const SOURCE = fileURLToPath(new URL('../../load/streams', import.meta.url));
const PROGRAM = fileURLToPath(new URL('../../../../node_modules/.cache/stream-load', import.meta.url));
const BUILD_MS = 600_000;
const ADMIN_MS = 30_000;
/** How much longer than planned a load may take. */
const GRACE_MS = 120_000;

interface LoadOutput {
  readonly records: number;
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly p50Ms?: number;
  readonly p99Ms?: number;
  readonly problem?: string;
}

/** Builds the program. Throws `Skipped` if that is not possible. */
export async function requireLoadProgram(): Promise<void> {
  if (process.platform !== 'linux') throw new Skipped('it needs Linux');
  requirePrograms('go');
  await outputOf('go', ['build', '-C', SOURCE, '-buildvcs=false', '-o', PROGRAM, '.'], BUILD_MS).catch(
    (error: unknown) => {
      throw new Skipped(messageOf(error));
    },
  );
}

/** After `signal` is aborted, all calls fail at once. */
export function loadTarget(
  { kafkaServers, pids }: MeasuredSystem,
  { brokersPerHost, replicas }: { readonly brokersPerHost: number; readonly replicas: number },
  signal: AbortSignal,
): LoadTarget {
  const cluster = [
    `-brokers=${kafkaServers}`,
    `-broker-count=${pids.length * brokersPerHost}`,
    `-replicas=${replicas}`,
  ];
  const call = (topic: string, args: readonly string[], maxMs: number): Promise<string> => {
    signal.throwIfAborted();
    return outputOf(PROGRAM, [...cluster, `-topic=${topic}`, ...args], maxMs);
  };
  const brokerCpuSeconds = (): number => pids.reduce((sum, pid) => sum + familyUsage(pid).cpuSeconds, 0);
  return {
    createTopic: async (topic, stableMs) => {
      await call(topic, ['-create', `-stable=${stableMs}ms`], ADMIN_MS);
    },
    deleteTopic: async (topic) => {
      await call(topic, ['-delete'], ADMIN_MS);
    },
    measure: async (topic, load, plannedSeconds) => {
      // This load must not pay for the writes of the previous one.
      await outputOf('sync', [], GRACE_MS);
      const before = brokerCpuSeconds();
      const output = await call(
        topic,
        [`-load=${load}`, `-seconds=${plannedSeconds}`],
        plannedSeconds * 1_000 + GRACE_MS,
      );
      const { records, seconds, cpuSeconds, p50Ms, p99Ms, problem } = JSON.parse(output) as LoadOutput;
      if (records === 0) throw new Error('no record was transferred');
      const figures = {
        recordsPerSecond: records / seconds,
        brokerCpuUs: ((brokerCpuSeconds() - before) * 1e6) / records,
        clientCpuUs: (cpuSeconds * 1e6) / records,
        p50Ms,
        p99Ms,
        rssBytes: Math.max(...pids.map((pid) => familyUsage(pid).rssBytes)) / brokersPerHost,
      };
      return { figures, problem };
    },
  };
}
