// Starts all systems, warms them up and lets them take turns. Next to Kafka, the systems that wait are
// frozen, because idle brokers use CPU time too. Builds of Tidemark cost each other the same, and keep
// running.
import { availableParallelism } from 'node:os';
import {
  CLOUD_DISK,
  descendantsOf,
  familyOf,
  messageOf,
  print,
  signalOwn,
  type SlowDisk,
} from '@tidemark/harness';
import { count, significant } from '../report.ts';
import type { MeasuredSystem } from '../system.ts';
import { CLIENTS, partitionCountsOf, workloadTitle, type Client, type Workload } from './clients.ts';
import { loadTarget } from './load-target.ts';
import type { StreamOptions } from './options.ts';
import { isKafka, type Measurement, type Outcome, type Results } from './results.ts';
import { systemPlans, type SystemPlan } from './systems.ts';
import { takeTurn, type LoadTarget } from './turn.ts';
import { isWarm, warmUpWorkloads } from './warm-up.ts';

interface Contender extends SystemPlan {
  readonly system: MeasuredSystem;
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
    options.keys ? 'keys' : 'no keys',
    `flush.policy=${fsync ? 'ack' : 'os'}`,
    options.disk === 'cloud'
      ? `a disk with ${CLOUD_DISK.syncDelayMs} ms for a sync and ${count(CLOUD_DISK.syncsPerSecond)} syncs/s`
      : 'the local disk',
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
      : `${count(figures.recordsPerSecond)} records/s, ${significant(figures.brokerCpuUs)} µs each${figures.p50Ms === undefined ? '' : `, p50 ${significant(figures.p50Ms)} ms`}`;
  return problem === undefined ? result : `${result}: ${problem}`;
}

/**
 * Yields all results so far after every load. Ends early if `signal` is aborted. A system that does not start
 * is skipped, and one whose server exits takes no further turns.
 */
export async function* compare(
  options: StreamOptions,
  disk: SlowDisk | undefined,
  signal: AbortSignal,
): AsyncGenerator<Results> {
  const { workloads, rounds, seconds } = options;
  const progress = (text: string): void => {
    if (!signal.aborted) process.stderr.write(`[${count(process.uptime())} s] ${text}\n`);
  };
  const started: Contender[] = [];
  const abandoned = new Set<MeasuredSystem>();
  const running = (): readonly MeasuredSystem[] =>
    [...new Set(started.map(({ system }) => system))].filter((system) => !abandoned.has(system));
  const surroundings = { options, disk, signal, allPids: () => running().flatMap(({ pids }) => pids) };
  const measurements: Measurement[] = [];
  const warmSeconds: Record<string, number> = {};
  // With acks=1, a follower that lacks a record can become the leader.
  const awaitsAllReplicas = options.acks === 'all' || options.replicas === 1;
  const results = (): Results => ({
    setup: setupOf(options),
    pairings: started.flatMap(({ name, targets }) =>
      [...targets.keys()].map((client) => ({ system: name, client })),
    ),
    durableSystems: started
      .filter(({ flush }) => flush !== 'never' && awaitsAllReplicas)
      .map(({ name }) => name),
    workloads,
    warmSeconds,
    measurements,
  });
  const frozen = new Set<MeasuredSystem>();

  /** Returns whether the system was frozen. */
  function activate(system: MeasuredSystem): boolean {
    if (!started.some(({ name }) => isKafka(name))) return false;
    for (const other of running().filter((each) => each !== system)) {
      send(other, 'SIGSTOP');
      frozen.add(other);
    }
    send(system, 'SIGCONT');
    return frozen.delete(system);
  }

  /** Runs the workloads with all clients of one system. */
  async function* pass(
    { name, system, targets }: Contender,
    round: number,
    selected: readonly Workload[],
  ): AsyncGenerator<Results> {
    const title = round === 0 ? 'warm-up' : `round ${round} of ${rounds}`;
    for (const [client, target] of targets) {
      const own = selected.filter(({ load }) => CLIENTS[client].loads.includes(load));
      if (own.length === 0 || abandoned.has(system)) continue;
      progress(`${title}: ${name}, ${CLIENTS[client].label}`);
      try {
        for await (const outcome of takeTurn(target, own, seconds, activate(system), progress)) {
          if (signal.aborted) return;
          progress(`  ${workloadTitle(outcome)}: ${summaryOf(outcome)}`);
          measurements.push({ system: name, client, round, ...outcome });
          yield results();
        }
      } catch (error) {
        if (!signal.aborted) print(`abandoned ${name} in ${title}: ${messageOf(error)}`);
        abandoned.add(system);
        send(system, 'SIGKILL');
      }
    }
  }

  const isCold = ({ name, system, maxWarmSeconds }: Contender): boolean =>
    !abandoned.has(system) && warmSeconds[name]! < maxWarmSeconds && !isWarm(results(), name);

  /** The contenders take turns until all are warm. */
  async function* warmUp(contenders: readonly Contender[]): AsyncGenerator<Results> {
    for (const { name } of contenders) warmSeconds[name] = 0;
    while (!signal.aborted && contenders.some(isCold)) {
      for (const contender of contenders) {
        const startSeconds = process.uptime();
        yield* pass(contender, 0, warmUpWorkloads(workloads));
        warmSeconds[contender.name]! += process.uptime() - startSeconds;
      }
    }
  }

  try {
    for (const plan of systemPlans(options)) {
      if (signal.aborted) return;
      progress(`starting ${plan.name}`);
      try {
        const system = await plan.start(disk?.environment);
        const targets = new Map(
          plan.clients.map((client) => [client, loadTarget(plan, system, client, surroundings)]),
        );
        started.push({ ...plan, system, targets });
      } catch (error) {
        print(`skipped ${plan.name}: ${messageOf(error)}`);
      }
    }
    for (const kafka of started.filter(({ name }) => isKafka(name))) yield* warmUp([kafka]);
    // An idle Node discards its optimized code, so no build may wait for the whole warm-up of another system.
    yield* warmUp(started.filter(({ name }) => !isKafka(name)));
    // The order is always the same, so that every system has waited before each of its turns.
    for (let round = 1; round <= rounds && !signal.aborted; round++) {
      for (const size of partitionCountsOf(workloads)) {
        const selected = workloads.filter(({ partitions }) => partitions === size);
        for (const contender of started) yield* pass(contender, round, selected);
      }
    }
  } finally {
    killAll();
    await Promise.all([...running(), ...abandoned].map((system) => system.stop()));
  }
}
