// The nemesis injects the faults of a schedule into a simulated cluster and ends all of them in the healing
// phase. It never destroys data that the cluster must keep. At most one disk or journal is lost at a time,
// and only if every partition on it has another in-sync replica (see `#mayWipe`). A lost disk counts against
// the quorum until its vote has moved or was removed. A power failure may hit all nodes, because acknowledged
// data is synced.

import { isInternalTopic, OFFSETS_TOPIC, type NodeId } from '@tidemark/core';
import type { ReplicaKey } from '@tidemark/raft';
import { noNetworkFaults } from '../../ports/sim-network.ts';
import { SimPrng } from '../../ports/sim-prng.ts';
import { TIERED_TOPIC } from '../../tiering/tiering-options.ts';
import { isClientTopic } from '../checkers/client-history.ts';
import { RECORD_TOPIC } from '../checkers/replica-checks.ts';
import { EXPIRING_TABLE_TOPIC, TABLE_TOPIC } from '../checkers/table-checks.ts';
import { isCleanupTopic } from '../loads/cleanup-load.ts';
import type { SimHost } from '../nodes/sim-host.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import type { PartitionMetadata, SimulatedNode } from '../nodes/simulated-node.ts';
import { shuffle } from '../shuffle.ts';
import { DiskReplacements } from './disk-replacements.ts';
import type { Fault, FaultSchedule, FaultTargets } from './faults.ts';
import { beginLongOutage } from './long-outage.ts';
import { LostJournals } from './lost-journals.ts';
import { partitionNetwork } from './network-partition.ts';
import { TargetedFaults } from './targeted-faults.ts';
import { VoterChanges } from './voter-changes.ts';

const COMMAND_TIMEOUT_MS = 1_000;
/** Interval for checking whether a process has ended, in milliseconds. */
const STOPPING_MS = 20;

export class Nemesis {
  readonly #world: SimWorld;
  readonly #voters: VoterChanges;
  readonly #disks: DiskReplacements;
  readonly #journals: LostJournals;
  readonly #targetedFaults: TargetedFaults;
  #isHealing = false;
  #usualNetwork = noNetworkFaults;

  constructor(world: SimWorld) {
    this.#world = world;
    this.#voters = new VoterChanges(world);
    this.#disks = new DiskReplacements(world, this.#voters, (host) => this.#mayWipe(host));
    this.#journals = new LostJournals(world, (host) => this.#mayWipe(host));
    this.#targetedFaults = new TargetedFaults(world);
  }

  /** Schedules all faults, relative to the current time. */
  begin({ faults, network = noNetworkFaults }: FaultSchedule): void {
    this.#usualNetwork = network;
    this.#world.network.faults = network;
    for (const fault of faults) {
      this.#world.clock.after(fault.atMs, () => {
        if (this.#isHealing) return;
        this.#world.work.faults++;
        const undo = this.#strike(fault, new SimPrng(fault.pick));
        if (undo !== undefined) this.#world.clock.after(fault.forMs, undo);
      });
    }
  }

  /** Ends all faults and starts all nodes. */
  heal(): void {
    this.#isHealing = true;
    this.#voters.stop();
    this.#disks.stop();
    this.#journals.stop();
    this.#targetedFaults.end();
    this.#world.network.heal();
    for (const host of this.#world.hosts) {
      host.clearFaults();
      host.resume();
      host.resetClock();
      host.start();
    }
  }

  /**
   * Whether the nodes that lost a disk have their votes and are ready again. No operator helps them after
   * `heal`.
   */
  get areDisksReplaced(): boolean {
    return this.#voters.isComplete && this.#disks.areFinished;
  }

  #strike(fault: Fault, prng: SimPrng): (() => void) | undefined {
    const { clock, network } = this.#world;
    clock.trace.note('nemesis', fault.type);
    switch (fault.type) {
      case 'partition':
        return partitionNetwork(this.#world, fault.shape, prng);
      case 'network':
        return this.#disturbNetwork(fault);
      case 'slow-link': {
        const [from, to] = [this.#any(prng).id, this.#any(prng).id];
        network.setLink(from, to, { delayFactor: fault.delayFactor, bytesPerMs: fault.bytesPerMs });
        return () => network.setLink(from, to, {});
      }
      case 'crash': {
        const victims = this.#victims(fault.victims, prng).filter(({ isUp }) => isUp);
        for (const host of victims) host.end(fault.mode);
        return () => this.#restart(victims);
      }
      case 'stop': {
        const host = this.#any(prng);
        host.stop(fault.mode);
        return () => this.#startOnceStopped(host);
      }
      case 'damaged-files':
        return this.#damageFiles(fault, prng);
      case 'lost-journal':
        this.#journals.strike(fault, prng);
        return undefined;
      case 'crash-after-send':
        return this.#targetedFaults.crashAfterSend(fault);
      case 'pause': {
        const victims = this.#victims(fault.victims, prng);
        for (const host of victims) host.pause();
        return () => victims.forEach((host) => host.resume());
      }
      case 'clock': {
        const host = this.#any(prng);
        host.setClock(fault.rate, fault.wallJumpMs);
        return () => host.setClock(1, 0);
      }
      case 'disk-fault': {
        const host = this.#any(prng);
        const { operation, error, skip, inStore } = fault;
        host.inject({ error, skip, ...(operation === undefined || inStore ? {} : { operation }) }, inStore);
        return () => this.#repairAndRestart(host);
      }
      case 'failed-sync':
        this.#targetedFaults.failSync(fault, prng);
        return undefined;
      case 'lonely-return': {
        const host = this.#any(prng);
        if (fault.how !== 'wipe') host.end(fault.how);
        else if (this.#mayWipe(host)) this.#disks.wipe(host, prng);
        else return undefined;
        return () => this.#targetedFaults.returnAlone(host, fault.cutMs);
      }
      case 'long-outage':
        return beginLongOutage(this.#world, fault.how, prng);
      case 'late-snapshot':
        this.#targetedFaults.lateSnapshot(this.#any(prng), fault.awayMs);
        return undefined;
      case 'disk-full': {
        const host = this.#any(prng);
        host.fill(fault.bytes);
        return () => this.#repairAndRestart(host);
      }
      case 'short-writes': {
        const host = this.#any(prng);
        host.shortWrites(fault.oneIn);
        return () => host.shortWrites(0);
      }
      case 'slow-disk': {
        const host = this.#any(prng);
        host.diskFactor = fault.factor;
        return () => void (host.diskFactor = 1);
      }
      case 'hang-disk':
        return this.#hangDisks(fault, prng);
      case 'transfer':
        this.#send(
          (host) => host.node!.transferLeadership(this.#transferTarget(prng), COMMAND_TIMEOUT_MS),
          prng,
        );
        return undefined;
      case 'elect-leaders':
        this.#send((host) => host.node!.electPreferred(COMMAND_TIMEOUT_MS), prng);
        return undefined;
      case 'reassign':
        this.#send((host) => this.#reassign(host.node!, prng), prng);
        return undefined;
      case 'add-voter':
        void this.#voters.change(prng, 'add');
        return undefined;
      case 'remove-voter':
        void this.#voters.change(prng, 'remove');
        return undefined;
      case 'two-voter-changes':
        // Start both changes at the same moment. Their retries coincide, too.
        void this.#voters.change(prng.fork('one'), fault.first);
        void this.#voters.change(prng.fork('other'), 'add');
        return undefined;
      case 'wipe':
        return this.#wipe(this.#any(prng), prng);
      case 'replace-disks':
        this.#disks.inTurn(prng);
        return undefined;
    }
  }

  #disturbNetwork(fault: Extract<Fault, { type: 'network' }>): () => void {
    const { network } = this.#world;
    const { dropOneIn, duplicateOneIn, reorderOneIn } = fault;
    network.faults = { dropOneIn, duplicateOneIn, reorderOneIn };
    return () => {
      if (!this.#isHealing) network.faults = this.#usualNetwork;
    };
  }

  #damageFiles(
    { kind, isClean, mode }: Extract<Fault, { type: 'damaged-files' }>,
    prng: SimPrng,
  ): () => void {
    const host = this.#any(prng);
    if (isClean) host.stop(mode);
    else host.end(mode);
    host.damagedFiles.plan(kind, prng);
    return () => this.#startOnceStopped(host);
  }

  #wipe(host: SimHost, prng: SimPrng): (() => void) | undefined {
    if (!this.#mayWipe(host)) return undefined;
    this.#disks.wipe(host, prng);
    return () => this.#restart([host]);
  }

  #hangDisks({ victims, scope, moreMs }: Extract<Fault, { type: 'hang-disk' }>, prng: SimPrng): () => void {
    const hosts = this.#victims(victims, prng);
    for (const host of hosts) host.hangDisk(scope);
    const release = (): void => {
      // After healing, a trial may have made the disk hang again.
      if (!this.#isHealing) for (const host of hosts) host.releaseDisk();
    };
    return () => void this.#world.clock.after(moreMs, release);
  }

  #restart(hosts: readonly SimHost[]): void {
    for (const host of hosts) host.start();
  }

  #startOnceStopped(host: SimHost): void {
    if (host.isStopping) this.#world.clock.after(STOPPING_MS, () => this.#startOnceStopped(host));
    else host.start();
  }

  /** A disk is only repaired after the process has ended. A running process must cope with its faults. */
  #repairAndRestart(host: SimHost): void {
    host.clearFaults();
    host.start();
  }

  #any(prng: SimPrng): SimHost {
    return this.#world.hosts[prng.below(this.#world.hosts.length)]!;
  }

  #victims(victims: FaultTargets, prng: SimPrng): readonly SimHost[] {
    const { hosts } = this.#world;
    const leader = this.#world.leader();
    const voters = shuffle(
      hosts.filter((host) => this.#voters.isVoter(host)),
      prng,
    );
    const majority = Math.floor(voters.length / 2) + 1;
    switch (victims) {
      case 'one':
        return [this.#any(prng)];
      case 'leader':
        return [leader ?? this.#any(prng)];
      case 'minority':
        return voters.slice(0, voters.length - majority);
      case 'majority':
        return voters.slice(0, majority);
      case 'all':
        return hosts;
    }
  }

  // --- actions that require a working quorum ---

  /** Sends a request to any running node without waiting for the response. */
  #send(question: (host: SimHost) => Promise<unknown>, prng: SimPrng): void {
    const up = this.#world.hosts.filter(({ node, isPaused }) => node !== undefined && !isPaused);
    const host = up[prng.below(Math.max(1, up.length))];
    if (host === undefined) return;
    question(host).catch((cause: unknown) => {
      if (host.node !== undefined)
        this.#world.violations.report('node-failed', `a request was rejected: ${String(cause)}`);
    });
  }

  /** Moves a partition of records or groups to random nodes. */
  async #reassign(node: SimulatedNode, prng: SimPrng): Promise<void> {
    const partitionStates = partitionStatesIn(node);
    const partitionState = partitionStates[prng.below(Math.max(1, partitionStates.length))];
    if (partitionState === undefined) return;
    const replicas = shuffle(this.#world.hosts, prng).slice(0, partitionState.replicas.length >= 3 ? 3 : 1);
    const ids = replicas.map(({ id }) => id as number);
    const response = await node.reassign(
      partitionState.topic,
      partitionState.partition,
      ids,
      COMMAND_TIMEOUT_MS,
    );
    this.#world.clock.trace.note(
      'reassign',
      partitionState.partition,
      ids.join(),
      response.ok ? '' : response.error,
    );
  }

  #transferTarget(prng: SimPrng): NodeId | undefined {
    const voters = this.#world.voters();
    return prng.below(2) === 0 ? undefined : voters[prng.below(voters.length)]?.nodeId;
  }

  /**
   * Whether this host may lose its disk: the quorum does not need it, and each of its partitions has another
   * in-sync replica.
   *
   * One other replica is sufficient with acks=all, min.insync.replicas=2 and flush.policy=ack. A record is
   * committed only while at least two replicas are in sync, and then it is on the disk of each of them. A
   * replica that leaves the ISR when this reduces the ISR below the minimum remains eligible for leadership
   * (KIP-966). Another eligible replica therefore has all committed records on disk, even during an ISR
   * change. Only the loss of a second disk could destroy them: a simultaneous crash or power failure of the
   * other broker preserves synced data, and the controller keeps brokers that sync before they acknowledge
   * eligible after an unclean shutdown.
   *
   * The broker that lost its disk loses its eligibility when it registers with its new directory id. Until
   * then the controller may still elect it as leader, although its process does not count before it has
   * registered. No second disk may therefore be lost until the image contains that registration. The same
   * holds for a lost journal.
   */
  #mayWipe(host: SimHost): boolean {
    return this.#voters.maySpare(host) && this.#journals.areReported && this.#isSpare(host);
  }

  /**
   * Checks the newest image. Returns false while it still contains a registration from before a disk was
   * lost.
   */
  #isSpare(host: SimHost): boolean {
    const node = this.#world.furthest();
    if (node === undefined) return false;
    if (!this.#world.hosts.every(({ key }) => isRegistered(node, key))) return false;
    const ofLoads = [...node.image.topicNames()].filter(
      (name) => isClientTopic(name) || isCleanupTopic(name) || isInternalTopic(name),
    );
    return [...partitionStatesIn(node), ...ofLoads.flatMap((name) => node.partitionsOf(name))]
      .filter(({ replicas }) => replicas.includes(host.id))
      .every(({ isr, leader }) => leader >= 0 && isr.filter((id) => id !== host.id).length >= 1);
  }
}

function isRegistered(node: SimulatedNode, { nodeId, directoryId }: ReplicaKey): boolean {
  const registered = node.registeredDirectory(nodeId);
  return registered === undefined || registered === directoryId;
}

function partitionStatesIn(node: SimulatedNode): readonly PartitionMetadata[] {
  return [RECORD_TOPIC, OFFSETS_TOPIC, TABLE_TOPIC, EXPIRING_TABLE_TOPIC, TIERED_TOPIC].flatMap((topic) =>
    node.partitionsOf(topic),
  );
}
