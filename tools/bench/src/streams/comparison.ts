// Starts all systems, warms them up and lets them take turns. The systems that wait are frozen, because idle
// brokers use CPU time too.
import { availableParallelism } from 'node:os';
import { descendantsOf, familyOf, messageOf, signalOwn } from '@tidemark/harness';
import { count, significant } from '../report.ts';
import type { MeasuredSystem } from '../system.ts';
import { CLIENTS, type Client } from './clients.ts';
import { loadTarget } from './load-target.ts';
import type { StreamOptions } from './options.ts';
import type { Measurement, Outcome, Results } from './results.ts';
import { systemPlans } from './systems.ts';
import { takeTurn, type LoadTarget } from './turn.ts';
import { isWarm } from './warm-up.ts';

interface Running {
  readonly name: string;
  readonly system: MeasuredSystem;
  readonly maxWarmSeconds: number;
  readonly targets: ReadonlyMap<Client, LoadTarget>;
}

const send = ({ pids }: MeasuredSystem, signal: NodeJS.Signals): void =>
  signalOwn(pids.flatMap(familyOf), signal);

/** A frozen process handles no other signal. */
const killAll = (): void => signalOwn(descendantsOf(process.pid), 'SIGKILL');

function setupOf(options: StreamOptions): string {
  const { brokers, replicas, fsync, tls, identities, sticky, settings, seconds } = options;
  const cluster = [
    brokers === 1 ? '1 server' : `${brokers} servers`,
    `replication factor ${replicas}`,
    `acks=${options.acks}`,
    fsync ? 'fsync' : 'no fsync',
    ...(tls ? ['TLS'] : []),
    ...(identities ? ['an identity for each client'] : []),
    ...(sticky ? ['sticky partitions'] : []),
    ...settings,
  ];
  return `${availableParallelism()} cores, ${cluster.join(', ')}, ${seconds} s per load.`;
}

function summaryOf({ figures, problem }: Outcome): string {
  const result =
    figures === undefined
      ? 'failed'
      : `${count(figures.recordsPerSecond)} records/s, ${significant(figures.brokerCpuUs)} µs each`;
  return problem === undefined ? result : `${result}: ${problem}`;
}

/**
 * Yields all results so far after every load. Ends early if `signal` is aborted. A system that does not start
 * is skipped.
 */
export async function* compare(options: StreamOptions, signal: AbortSignal): AsyncGenerator<Results> {
  const { loads, rounds, seconds } = options;
  const progress = (text: string): void => {
    if (!signal.aborted) process.stderr.write(`[${count(process.uptime())} s] ${text}\n`);
  };
  const running: Running[] = [];
  const measurements: Measurement[] = [];
  const warmSeconds: Record<string, number> = {};
  const results = (): Results => ({
    setup: setupOf(options),
    pairings: running.flatMap(({ name, targets }) =>
      [...targets.keys()].map((client) => ({ system: name, client })),
    ),
    loads,
    warmSeconds,
    measurements,
  });
  let active: string | undefined;

  /** Runs all loads with all clients of one system. */
  async function* pass({ name, targets }: Running, round: number): AsyncGenerator<Results> {
    for (const each of running) send(each.system, each.name === name ? 'SIGCONT' : 'SIGSTOP');
    for (const [client, target] of targets) {
      progress(
        `${round === 0 ? 'warm-up' : `round ${round} of ${rounds}`}: ${name}, ${CLIENTS[client].label}`,
      );
      const wasFrozen = active !== undefined && active !== name;
      active = name;
      const ownLoads = loads.filter((load) => CLIENTS[client].loads.includes(load));
      for await (const outcome of takeTurn(target, ownLoads, seconds, wasFrozen, progress)) {
        if (signal.aborted) return;
        progress(`  ${outcome.load}: ${summaryOf(outcome)}`);
        measurements.push({ system: name, client, round, ...outcome });
        yield results();
      }
    }
  }

  async function* warmUp(system: Running): AsyncGenerator<Results> {
    const { name, maxWarmSeconds } = system;
    const startSeconds = process.uptime();
    warmSeconds[name] = 0;
    while (!signal.aborted && warmSeconds[name] < maxWarmSeconds && !isWarm(results(), name)) {
      yield* pass(system, 0);
      warmSeconds[name] = process.uptime() - startSeconds;
    }
  }

  try {
    for (const plan of systemPlans(options)) {
      if (signal.aborted) return;
      const { name, clients, maxWarmSeconds } = plan;
      progress(`starting ${name}`);
      try {
        const system = await plan.start();
        const targets = new Map(
          clients.map((client) => [client, loadTarget(plan, system, client, options, signal)]),
        );
        running.push({ name, system, maxWarmSeconds, targets });
      } catch (error) {
        process.stdout.write(`skipped ${name}: ${messageOf(error)}\n`);
      }
    }
    for (const system of running) yield* warmUp(system);
    // The order is always the same, so that every system was frozen before each of its rounds.
    for (let round = 1; round <= rounds && !signal.aborted; round++)
      for (const system of running) yield* pass(system, round);
  } finally {
    killAll();
    await Promise.all(running.map(({ system }) => system.stop()));
  }
}
