// Starts all systems, warms them up and lets them take turns. The systems that wait are frozen, because idle brokers use CPU time too.
import { availableParallelism } from 'node:os';
import { descendantsOf, familyOf, messageOf, signalOwn } from '@tidemark/harness';
import { count, significant } from '../report.ts';
import type { MeasuredSystem } from '../system.ts';
import { loadTarget } from './load-program.ts';
import type { StreamOptions } from './options.ts';
import type { Measurement, Outcome, Results } from './results.ts';
import { systemPlans } from './systems.ts';
import { takeTurn, type LoadTarget } from './turn.ts';

interface Running {
  readonly name: string;
  readonly system: MeasuredSystem;
  readonly target: LoadTarget;
}

const send = ({ pids }: MeasuredSystem, signal: NodeJS.Signals): void =>
  signalOwn(pids.flatMap(familyOf), signal);

/** A frozen process handles no other signal. */
const killAll = (): void => signalOwn(descendantsOf(process.pid), 'SIGKILL');

function setupOf({ brokers, replicas, fsync, settings, warmSeconds, seconds }: StreamOptions): string {
  const cluster = [
    brokers === 1 ? '1 server' : `${brokers} servers`,
    `replication factor ${replicas}`,
    fsync ? 'fsync' : 'no fsync',
    ...settings,
  ];
  return `${availableParallelism()} cores, ${cluster.join(', ')}, ${warmSeconds} s of warm-up, ${seconds} s per load.`;
}

function summaryOf({ figures, problem }: Outcome): string {
  const result =
    figures === undefined
      ? 'failed'
      : `${count(figures.recordsPerSecond)} records/s, ${significant(figures.brokerCpuUs)} µs each`;
  return problem === undefined ? result : `${result}: ${problem}`;
}

/** Yields all results so far after every load. Ends early if `signal` is aborted. A system that does not start is skipped. */
export async function* compare(options: StreamOptions, signal: AbortSignal): AsyncGenerator<Results> {
  const { loads, replicas, rounds, seconds, warmSeconds } = options;
  const progress = (text: string): void => {
    if (!signal.aborted) process.stderr.write(`[${count(process.uptime())} s] ${text}\n`);
  };
  const running: Running[] = [];
  const measurements: Measurement[] = [];
  try {
    for (const plan of systemPlans(options)) {
      if (signal.aborted) return;
      const { name, brokersPerHost } = plan;
      progress(`starting ${name}`);
      try {
        const system = await plan.start();
        running.push({ name, system, target: loadTarget(system, { brokersPerHost, replicas }, signal) });
      } catch (error) {
        process.stdout.write(`skipped ${name}: ${messageOf(error)}\n`);
      }
    }
    const header = { setup: setupOf(options), systems: running.map(({ name }) => name), loads };
    const warmLoadSeconds = Math.ceil(warmSeconds / loads.filter((load) => load !== 'replay').length);
    for (let round = warmSeconds === 0 ? 1 : 0; round <= rounds; round++) {
      // The order is always the same, so that every system was frozen before each of its rounds.
      for (const { name, target } of running) {
        progress(`${round === 0 ? 'warm-up' : `round ${round} of ${rounds}`}: ${name}`);
        for (const each of running) send(each.system, each.name === name ? 'SIGCONT' : 'SIGSTOP');
        for await (const outcome of takeTurn(
          target,
          loads,
          round === 0 ? warmLoadSeconds : seconds,
          progress,
        )) {
          if (signal.aborted) return;
          progress(`  ${outcome.load}: ${summaryOf(outcome)}`);
          measurements.push({ system: name, round, ...outcome });
          yield { ...header, measurements };
        }
      }
    }
  } finally {
    killAll();
    await Promise.all(running.map(({ system }) => system.stop()));
  }
}
