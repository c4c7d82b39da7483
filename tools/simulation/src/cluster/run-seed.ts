// One run of a simulated cluster. In the safety phase, clients work while a nemesis injects faults. In the
// healing phase, all faults end and the cluster must recover. The seed determines the whole run: the same
// seed gives the same trace.

import type { ClientLoad, ClientLoadOptions } from '../clients/client-load.ts';
import type { KafkaLoad, KafkaLoadOptions } from '../kafka/kafka-load.ts';
import { SimPrng } from '../ports/sim-prng.ts';
import { describeError, withoutStackFrames } from '../ports/stack-traces.ts';
import { TieringLoad } from '../tiering/tiering-load.ts';
import { ClientHistory } from './checkers/client-history.ts';
import { GroupHistory } from './checkers/group-history.ts';
import { RecordHistory } from './checkers/record-history.ts';
import { ReplicaChecks } from './checkers/replica-checks.ts';
import type { Violation } from './checkers/violations.ts';
import { runBacklogTrial } from './faults/backlog-trial.ts';
import { runCutLinkTrial } from './faults/cut-link-trial.ts';
import type { FaultSchedule } from './faults/faults.ts';
import { FullDiskTrial } from './faults/full-disk-trial.ts';
import { runFullStateTrial } from './faults/full-state-trial.ts';
import { HangingDiskTrial } from './faults/hanging-disk-trial.ts';
import { acceptCorrectedClocks, ClockJumpTrial } from './faults/clock-jump-trial.ts';
import { acceptLosses } from './faults/disk-replacements.ts';
import { HostReplacementTrial } from './faults/host-replacement-trial.ts';
import { Nemesis } from './faults/nemesis.ts';
import {
  ReachabilityTrial,
  reachabilityFaults,
  type ReachabilityFault,
} from './faults/reachability-trial.ts';
import { withLostJournals } from './faults/lost-journals.ts';
import { RepairTrial } from './faults/repair-trial.ts';
import { runSlowLinkTrial } from './faults/slow-link-trial.ts';
import { WrongClockTrial } from './faults/wrong-clock-trial.ts';
import { CleanupLoad } from './loads/cleanup-load.ts';
import { GroupLoad } from './loads/group-load.ts';
import { MetadataLoad } from './loads/metadata-load.ts';
import { OutageLoad } from './loads/outage-load.ts';
import { randomProfileSchedule, type Profile, untieredProfile, withProfile } from './loads/profiles.ts';
import { RecordLoad } from './loads/record-load.ts';
import {
  type ClientWorkloadSelection,
  drawOverload,
  randomWorkloads,
  type Workloads,
} from './loads/workloads.ts';
import { clusterVariantOf } from './nodes/production-variant.ts';
import { SimWorld } from './nodes/sim-world.ts';
import type { NodeFactory, SimulatedNode } from './nodes/simulated-node.ts';
import type { RunStats } from './run-stats.ts';

/** Injected, so that code that only needs a cluster does not load clients, gRPC and a server. */
type ClientLoadFactory = (
  world: SimWorld,
  options: ClientLoadOptions,
  prng: SimPrng,
) => Pick<ClientLoad, 'start' | 'stopFaults' | 'missing' | 'check' | 'runTrial' | 'deliveries'>;

/** Injected for the same reason. */
type KafkaLoadFactory = (
  world: SimWorld,
  history: RecordHistory,
  options: KafkaLoadOptions,
  prng: SimPrng,
) => KafkaLoad;

type Trial = ReachabilityFault | 'hanging-disk' | 'host-replacement' | 'slow-link' | 'wrong-clock';

export interface SeedOptions {
  readonly seed: number;
  readonly factory: NodeFactory;
  /** Default: 3 for even seeds, 5 for odd ones. */
  readonly voters?: number;
  /** Replaces the schedule derived from the seed. */
  readonly schedule?: FaultSchedule;
  readonly loads?: Workloads;
  /** Creates the workload of production clients. Without it there is none. */
  readonly clients?: ClientLoadFactory | undefined;
  /** Creates the workload of Kafka clients. Without it there is none. */
  readonly kafka?: KafkaLoadFactory | undefined;
  /** Minimum number of events in the safety phase. Default: 20,000. */
  readonly minEvents?: number;
  /**
   * Ends the run with a trial. By default, one in `TRIAL_ONE_IN` seeds has a `ReachabilityTrial`, with
   * alternating troubles, one a `HostReplacementTrial` or a slow link, and two a `HangingDiskTrial`, or
   * sometimes a `WrongClockTrial` and a `ClockJumpTrial`.
   */
  readonly trial?: Trial;
}

/** What the runs of all profiles report. */
export interface RunResult {
  readonly seed: number;
  readonly events: number;
  /** Hash of all events. */
  readonly digest: string;
  readonly virtualMs: number;
  readonly work: Readonly<RunStats>;
  readonly violation: Violation | undefined;
}

export interface SeedResult extends RunResult {
  readonly voters: number;
  readonly acknowledged: number;
  readonly refused: number;
  readonly unknown: number;
  readonly reads: number;
  /** Records acknowledged, lost with acks=1, and read by consumers. */
  readonly records: number;
  readonly recordsLost: number;
  readonly recordsRead: number;
  /** Offset commits acknowledged to group members, and generations. */
  readonly commits: number;
  readonly generations: number;
  /** Records that production clients received. */
  readonly deliveries: number;
  readonly schedule: FaultSchedule;
  readonly loads: Workloads;
}

const DEFAULT_MIN_EVENTS = 20_000;
/** Interval for checking whether to continue, in milliseconds of virtual time. */
const SLICE_MS = 20;
const MAX_SAFETY_MS = 120_000;
/** Time within which the cluster must recover after all faults have ended. */
export const HEALING_MS = 30_000;
/**
 * A Kafka consumer that reads its backlog from the object store may exceed `HEALING_MS`, as long as it
 * advances within this time. The simulated caches can be so small that each batch needs a dozen downloads, so
 * no fixed time is enough for every backlog.
 */
const REMOTE_READ_MS = 5_000;
/** A trial takes about 10,000 events. */
const TRIAL_ONE_IN = 4;
/**
 * A session, the time a controller needs to notice that heartbeats prove nothing, and an election in between.
 */
const REPLACED_WITHIN_MS = 3_000;

export async function runSeed(options: SeedOptions): Promise<SeedResult> {
  return new SeedRun(options).run();
}

class SeedRun {
  readonly #options: SeedOptions;
  readonly #world: SimWorld;
  readonly #history: ClientHistory;
  readonly #records: RecordHistory;
  readonly #groups: GroupHistory;
  readonly #schedule: FaultSchedule;
  readonly #loads: Workloads;
  readonly #voters: number;
  readonly #tiering: TieringLoad | undefined;
  readonly #trial: Trial | undefined;
  #deliveries = 0;

  constructor(options: SeedOptions) {
    const { seed, factory } = options;
    this.#options = options;
    const nodes = options.loads?.nodes;
    this.#voters = options.voters ?? nodes?.voters ?? (seed % 2 === 0 ? 3 : 5);
    const observers = nodes?.observers ?? (seed % 3 === 0 ? 2 : 1);
    const drawn = scenarioForSeed(seed);
    this.#schedule = options.schedule ?? drawn.schedule;
    this.#loads = options.loads ?? drawn.loads;
    this.#trial = options.trial ?? trialOf(seed, this.#loads);
    this.#world = new SimWorld({
      seed,
      voters: this.#voters,
      observers,
      factory,
      hasRacks: options.loads?.hasRacks,
      hasAddresses: this.#trial === 'host-replacement',
    });
    this.#history = new ClientHistory(this.#world.violations.report);
    this.#records = new RecordHistory(this.#world.violations.report);
    this.#groups = new GroupHistory(this.#world.violations.report);
    const { tiering } = this.#loads;
    this.#tiering = tiering && new TieringLoad(this.#world, tiering, new SimPrng(seed).fork('tiering'));
  }

  async run(): Promise<SeedResult> {
    const unhandled = (cause: unknown): void =>
      this.#world.violations.report('node-failed', `unhandled rejection: ${describeError(cause)}`);
    process.on('unhandledRejection', unhandled);
    try {
      await withoutStackFrames(() => this.#phases());
    } finally {
      process.off('unhandledRejection', unhandled);
    }
    const { clock, violations } = this.#world;
    const { acknowledged, refused, unknown, reads } = this.#history;
    return {
      seed: this.#options.seed,
      voters: this.#voters,
      events: clock.events,
      digest: clock.trace.digest,
      virtualMs: clock.monotonicMs(),
      acknowledged,
      refused,
      unknown,
      reads,
      records: this.#records.acknowledged,
      recordsLost: this.#records.lost,
      recordsRead: this.#records.read,
      commits: this.#groups.commits,
      generations: this.#groups.generations,
      deliveries: this.#deliveries,
      work: this.#world.work,
      schedule: this.#schedule,
      loads: this.#loads,
      violation: violations.first,
    };
  }

  async #phases(): Promise<void> {
    const { clock, hosts, prng } = this.#world;
    const { minEvents = DEFAULT_MIN_EVENTS } = this.#options;
    const streams = clientStreams(prng);
    const nemesis = new Nemesis(this.#world);
    const replicas = new ReplicaChecks(this.#world, this.#records);
    const loads = this.#loads;
    const workload = new MetadataLoad(this.#world, this.#history, loads.commands);
    const records = new RecordLoad(this.#world, this.#records, loads.records, streams.records);
    const kafka =
      loads.kafka && this.#options.kafka?.(this.#world, this.#records, loads.kafka, prng.fork('kafka'));
    const groups = new GroupLoad(
      this.#world,
      this.#groups,
      loads.groups,
      streams.groups,
      kafka?.groupRequests,
    );
    const cleanup =
      loads.upkeep === undefined
        ? undefined
        : new CleanupLoad(this.#world, loads.upkeep, new SimPrng(this.#options.seed).fork('upkeep clients'));
    const outages =
      loads.outages === undefined
        ? undefined
        : new OutageLoad(this.#world, loads.outages, new SimPrng(this.#options.seed).fork('outage clients'));
    for (const host of hosts) host.start();
    workload.start(streams.commands);
    records.start();
    groups.start();
    cleanup?.start();
    outages?.start();
    this.#tiering?.start();
    // Created last, so that its random numbers do not affect runs without it.
    const clients =
      loads.clients === undefined
        ? undefined
        : this.#options.clients?.(this.#world, loads.clients, prng.fork('real clients'));
    clients?.start();
    kafka?.start();
    nemesis.begin(this.#schedule);
    const isDone = (): boolean =>
      this.#hasFailed ||
      clock.monotonicMs() > MAX_SAFETY_MS ||
      (clock.monotonicMs() >= this.#schedule.durationMs && clock.events >= minEvents);
    while (!isDone()) {
      await clock.advance(SLICE_MS);
      replicas.observe();
      this.#tiering?.observe();
    }
    if (this.#hasFailed) return;
    workload.stop();
    records.stop();
    groups.stopFaults();
    cleanup?.stop();
    outages?.stop();
    this.#tiering?.stop();
    nemesis.heal();
    clients?.stopFaults();
    kafka?.stopFaults();
    clock.trace.note('healing');
    await this.#converge(
      nemesis,
      { records, groups, replicas, upkeep: cleanup, outages, clients, kafka },
      prng.fork('healing'),
    );
    groups.stop();
    if (loads.hasRepairTrial === true && this.#world.violations.first === undefined)
      return new RepairTrial(this.#world, records, prng.fork('trial')).run();
    if (loads.hasBacklogTrial === true) {
      kafka?.readBacklog();
      await runBacklogTrial(this.#world);
    }
    if (loads.clients?.overload !== undefined && this.#world.violations.first === undefined)
      return clients?.runTrial();
    if (loads.hasFullStateTrial === true) return runFullStateTrial(this.#world);
    const trial = this.#trial;
    if (trial === undefined || this.#world.violations.first !== undefined) return;
    if (!this.#nodes().every(({ node }) => node.holdsRecords)) return;
    if (trial === 'hanging-disk') {
      await new HangingDiskTrial(this.#world, records, prng.fork('trial')).run();
      if (this.#options.seed % (2 * TRIAL_ONE_IN) === 2) await new FullDiskTrial(this.#world).run();
    } else if (trial === 'wrong-clock') {
      await new WrongClockTrial(this.#world, prng.fork('trial')).run();
      await new ClockJumpTrial(this.#world, prng.fork('clock jump')).run();
    } else if (trial === 'slow-link') {
      const { replication, unreachableMs } = clusterVariantOf(this.#options.seed, loads);
      await runSlowLinkTrial(this.#world, prng.fork('trial'), replication);
      await runCutLinkTrial(this.#world, prng.fork('cut link'), unreachableMs);
    } else if (trial === 'host-replacement') {
      await new HostReplacementTrial(this.#world, prng.fork('trial')).run();
      replicas.observe();
    } else await new ReachabilityTrial(this.#world, prng.fork('trial'), trial, REPLACED_WITHIN_MS).run();
  }

  get #hasFailed(): boolean {
    return this.#world.violations.first !== undefined;
  }

  async #converge(
    nemesis: Nemesis,
    { records, groups, replicas, upkeep, outages, clients, kafka }: Parts,
    prng: SimPrng,
  ): Promise<void> {
    const { clock, violations } = this.#world;
    const healedMs = clock.monotonicMs();
    let endMs = healedMs + HEALING_MS;
    const probe = new Probe(this.#world, this.#history, prng);
    for (;;) {
      await clock.advance(SLICE_MS);
      replicas.observe();
      this.#tiering?.observe();
      if (this.#hasFailed) return;
      probe.send();
      acceptLosses(this.#world);
      acceptCorrectedClocks(this.#world);
      const others = nemesis.areDisksReplaced
        ? probe.isAcknowledged
          ? (this.#unequal() ??
            records.missing ??
            groups.missing ??
            outages?.missing ??
            clients?.missing ??
            kafka?.missing ??
            this.#tiering?.missing)
          : 'a command'
        : 'nodes with a new disk to vote and be ready';
      // Check this last: if nothing else is missing, compaction or retention has failed to remove records.
      const missing = others ?? upkeep?.missing ?? this.#tiering?.leftover;
      if (missing === undefined) break;
      if (missing === kafka?.missing) endMs = Math.max(endMs, kafka.lastRemoteReadMs + REMOTE_READ_MS);
      if (clock.monotonicMs() < endMs) continue;
      const what = `${Math.round(endMs - healedMs)} ms after all faults ended, the run still waits for: ${missing}`;
      violations.report(
        others === undefined ? 'removed-record-kept' : 'liveness',
        `${what}; ${records.describe()}; ${this.#describe()}`,
      );
      return;
    }
    const nodes = this.#nodes();
    for (const { id, node } of nodes) this.#world.images.compare(`node ${id}`, node.image);
    this.#history.check(nodes[0]!.node.image);
    clients?.check();
    kafka?.check();
    this.#deliveries = clients?.deliveries ?? 0;
    await clock.settle(records.check());
  }

  /** Why the nodes are not identical yet, or undefined. */
  #unequal(): string | undefined {
    const nodes = this.#nodes();
    if (nodes.length < this.#world.hosts.length) return 'starting every node';
    const leader = this.#world.leader()?.node;
    if (leader === undefined) return 'an election';
    const { commitOffset } = leader.status;
    const { offset } = leader.image;
    const isEqual = ({ node }: { readonly node: SimulatedNode }): boolean =>
      node.status.commitOffset === commitOffset &&
      node.status.logEndOffset === commitOffset &&
      node.image.offset === offset;
    return nodes.every(isEqual) ? undefined : 'catching up';
  }

  #nodes(): readonly { readonly id: number; readonly node: SimulatedNode }[] {
    return this.#world.hosts.flatMap(({ id, node }) => (node === undefined ? [] : [{ id, node }]));
  }

  #describe(): string {
    return this.#world.hosts
      .map(({ id, node, isUp }) => {
        if (node === undefined) return `${id} is ${isUp ? 'starting' : 'down'}`;
        const { role, term, commitOffset, logEndOffset, voters } = node.status;
        const set = voters.map(({ nodeId }) => nodeId).join('+');
        return `${id} is ${role} in term ${term}, commit ${commitOffset}, end ${logEndOffset}, image ${node.image.offset}, voters ${set}`;
      })
      .join('; ');
  }
}

function trialOf(seed: number, loads: Workloads): Trial | undefined {
  if (loads.isLean === true) return undefined;
  if ([14, 15].includes(seed % (4 * TRIAL_ONE_IN))) return 'wrong-clock';
  if (seed % TRIAL_ONE_IN === 1)
    return reachabilityFaults[Math.floor(seed / TRIAL_ONE_IN) % reachabilityFaults.length];
  if (seed % TRIAL_ONE_IN !== 0) return 'hanging-disk';
  if (seed % (2 * TRIAL_ONE_IN) !== 0) return 'slow-link';
  // The networks of these clients know only the first machine of each node.
  return loads.clients === undefined && loads.kafka === undefined ? 'host-replacement' : undefined;
}

/**
 * Saved runs in test/regressions depend on these labels and their order, because their workloads used the
 * same streams.
 */
function clientStreams(prng: SimPrng): Readonly<Record<'commands' | 'records' | 'groups', SimPrng>> {
  prng.fork('load');
  prng.fork('record load');
  const records = prng.fork('record clients');
  prng.fork('group load');
  const groups = prng.fork('group clients');
  return { records, groups, commands: prng.fork('clients') };
}

interface Parts {
  readonly records: RecordLoad;
  readonly groups: GroupLoad;
  readonly replicas: ReplicaChecks;
  readonly upkeep: CleanupLoad | undefined;
  readonly outages: OutageLoad | undefined;
  readonly clients: ReturnType<ClientLoadFactory> | undefined;
  readonly kafka: KafkaLoad | undefined;
}

const PROBE_TIMEOUT_MS = 1_000;

/** Sends commands to the cluster until one is acknowledged. */
class Probe {
  readonly #world: SimWorld;
  readonly #history: ClientHistory;
  readonly #prng: SimPrng;
  #requested = 0;
  #isWaiting = false;
  isAcknowledged = false;

  constructor(world: SimWorld, history: ClientHistory, prng: SimPrng) {
    this.#world = world;
    this.#history = history;
    this.#prng = prng;
  }

  send(): void {
    if (this.#isWaiting || this.isAcknowledged) return;
    const { hosts } = this.#world;
    const { node } = hosts[this.#prng.below(hosts.length)]!;
    if (node === undefined) return;
    this.#isWaiting = true;
    // A node that ends does not respond.
    const deadlineTimer = this.#world.clock.after(2 * PROBE_TIMEOUT_MS, () => {
      this.#isWaiting = false;
    });
    const name = `healed-${++this.#requested}`;
    this.#history.creating(name);
    void node.createTopic(name, 1, 0, PROBE_TIMEOUT_MS).then((response) => {
      deadlineTimer.cancel();
      this.#isWaiting = false;
      if (!response.ok) return;
      this.isAcknowledged = true;
      this.#history.created(name, { known: 'acknowledged', why: '' }, response.id);
    });
  }
}

/**
 * The default schedule and workloads of a seed. They use a separate random stream, so that a run with the
 * same explicit values is identical.
 */
export function scenarioForSeed(
  seed: number,
  clients: ClientWorkloadSelection = 'never',
  profile: Profile = 'metadata',
): { readonly schedule: FaultSchedule; readonly loads: Workloads } {
  if (profile === 'kafka-racks' || profile === 'clients-racks') {
    const plain = scenarioForSeed(seed, clients, profile === 'kafka-racks' ? 'kafka' : 'clients');
    return { ...plain, loads: { ...plain.loads, hasRacks: true } };
  }
  if (profile === 'memory') return scenarioForSeed(seed, 'memory', 'clients');
  const own = new SimPrng(seed);
  if (profile === 'repair') {
    const { schedule, loads } = scenarioForSeed(seed, 'never', 'records');
    const cluster = {
      nodes: { voters: 3, observers: 2 },
      hasRacks: own.fork('racks').chance(3),
      isLean: true,
    };
    return { schedule, loads: { ...loads, ...cluster, hasFullStateTrial: false, hasRepairTrial: true } };
  }
  if (profile === 'overload') {
    const { schedule, loads } = scenarioForSeed(seed, clients, 'clients');
    const overload = drawOverload(own.fork('overload'));
    return { schedule, loads: { ...loads, clients: { ...loads.clients!, overload } } };
  }
  const schedule = randomProfileSchedule(own.fork('schedule'), untieredProfile(profile));
  const loads = randomWorkloads(
    own.fork('loads'),
    untieredProfile(profile) === 'clients' && clients === 'never' ? 'always' : clients,
  );
  const ofProfile = withProfile(loads, profile, own.fork('profile'));
  return { schedule: withLostJournals(schedule, own.fork('lost journals')), loads: ofProfile };
}
