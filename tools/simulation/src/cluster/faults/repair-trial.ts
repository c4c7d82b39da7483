// Ends a run, after everything has healed. A rolling restart must move nothing. Then up to two brokers are
// lost, and the controller must replace their replicas and come to rest. Finally they return and are filled,
// and an internal partition that was reduced to one replica is raised again. `move-trial.ts` follows.

import {
  hasLostLastCopy,
  listReassignments,
  NO_LEADER,
  type ControllerCommand,
  type MetadataImage,
  type PartitionImage,
} from '@tidemark/controller';
import { isFailure, OFFSETS_TOPIC, partitionName, type BrokerId } from '@tidemark/core';
import type { SimPrng } from '../../ports/sim-prng.ts';
import type { RecordLoad } from '../loads/record-load.ts';
import { metadataOf } from '../nodes/production-image.ts';
import type { SimHost } from '../nodes/sim-host.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import { shuffle } from '../shuffle.ts';
import { runMoveTrial } from './move-trial.ts';

/** `auto.replica.repair.delay.ms` before the trial. Many faults last longer, so they meet repairs. */
export const FAULTY_REPAIR_DELAY_MS = 200;
const DELAY_MS = 4_000;
/** A restart spans a round of repairs. */
const DOWN_MS = 1_500;
const QUIET_MS = DELAY_MS + 2_000;
const LIVENESS_MS = 40_000;
const STEP_MS = 20;
const COMMAND_TIMEOUT_MS = 500;

export class RepairTrial {
  readonly #world: SimWorld;
  readonly #records: RecordLoad;
  readonly #prng: SimPrng;
  readonly #lost: SimHost[] = [];

  constructor(world: SimWorld, records: RecordLoad, prng: SimPrng) {
    this.#world = world;
    this.#records = records;
    this.#prng = prng;
  }

  async run(): Promise<void> {
    const changes = [{ name: 'auto.replica.repair.delay.ms', value: `${DELAY_MS}` }];
    await this.#submit({
      type: 'alterConfigs',
      resources: [{ resource: { type: 'broker', name: '' }, changes }],
      validateOnly: false,
    });
    await this.#converge();
    // The restarts are kills, which would continue a series of crashes that the faults have begun.
    await this.#world.clock.advance(QUIET_MS);
    await this.#converge();
    await this.#withoutMoves('during a rolling restart', () => this.#restartAll());
    await this.#loseBrokers();
    await this.#rest();
    await this.#returnBrokers();
    await this.#reduceInternalPartition();
    await this.#rest();
    await this.#moveUnderFaults();
    if (this.#world.violations.first === undefined) await this.#world.clock.settle(this.#records.check());
  }

  get #image(): MetadataImage {
    return metadataOf(this.#world.furthest()!.image);
  }

  #partitions(): readonly (readonly [string, PartitionImage])[] {
    return [...this.#image.topics()].flatMap(({ name, partitions }) =>
      partitions.map((each) => [partitionName(name, each.partition), each] as const),
    );
  }

  async #restartAll(): Promise<void> {
    for (const host of this.#world.hosts) {
      host.end('kill');
      await this.#world.clock.advance(DOWN_MS);
      host.start();
      await this.#until(() =>
        host.node?.serving === undefined ? `node ${host.id} to start` : this.#missing(),
      );
    }
  }

  /** The second loss follows the repair of the first, or hits a broker that is receiving a replica. */
  async #loseBrokers(): Promise<void> {
    const { hosts } = this.#world;
    this.#loseOneOf(hosts);
    const receivers = () =>
      hosts.filter(({ id }) =>
        listReassignments(this.#image).some(({ partition }) =>
          partition.addingReplicas.includes(id as number as BrokerId),
        ),
      );
    const interrupts = this.#prng.chance(2);
    await this.#until(() => (interrupts && receivers().length > 0 ? undefined : this.#missing()));
    this.#loseOneOf(interrupts ? receivers() : hosts);
    await this.#converge();
  }

  /** Kills none of them if the quorum needs them all. */
  #loseOneOf(hosts: readonly SimHost[]): void {
    const voters = this.#world.voters();
    const isSpare = ({ id }: SimHost): boolean =>
      2 * voters.filter(({ nodeId }) => nodeId !== id && this.#world.host(nodeId)!.isUp).length >
      voters.length;
    const victim = shuffle(hosts, this.#prng).find((host) => host.isUp && isSpare(host));
    if (victim === undefined) return;
    this.#world.clock.trace.note('lose broker', victim.id);
    this.#lost.push(victim);
    victim.end('kill');
    this.#records.produceOnce();
  }

  async #returnBrokers(): Promise<void> {
    const owed = this.#image.brokers().filter(({ awaitsReplicas }) => awaitsReplicas === true);
    for (const host of this.#lost.splice(0)) host.start();
    await this.#converge();
    const counts = this.#image.brokers().map(({ id }) => this.#image.replicaCounts(id).replicas);
    // Racks can forbid an even placement.
    if (
      !this.#world.hasRacks &&
      owed.some(({ id }) => this.#image.replicaCounts(id).replicas < Math.max(...counts) - 1)
    )
      this.#world.violations.report(
        'repair-incomplete',
        `the filled brokers lack their share of ${counts.join()} replicas`,
      );
  }

  async #reduceInternalPartition(): Promise<void> {
    const state = () => this.#image.topicByName(OFFSETS_TOPIC)?.partitions[0];
    const leader = state()?.leader;
    if (leader === undefined) return;
    await this.#submit({
      type: 'reassignPartitions',
      partitions: [{ topic: OFFSETS_TOPIC, partition: 0, replicas: [leader] }],
      allowReplicationFactorChange: true,
    });
    await this.#until(() => (state()!.isr.length === 3 ? undefined : `three replicas of ${OFFSETS_TOPIC}`));
  }

  #moveUnderFaults(): Promise<void> {
    const world = this.#world;
    const heal = async (): Promise<void> => {
      this.#lost.length = 0;
      for (const host of world.hosts) host.start();
      await this.#until(() =>
        world.hosts.every(({ node }) => node?.serving) ? undefined : 'all nodes to start',
      );
      await this.#converge();
    };
    return runMoveTrial(
      world,
      {
        image: () => this.#image,
        onImage: (listener) => world.onImage((view) => listener(metadataOf(view))),
        submit: (command) => this.#submit(command),
        until: (missing) => this.#until(missing),
        loseOneOf: (hosts) => this.#loseOneOf(hosts),
        heal,
      },
      this.#prng.fork('moves'),
    );
  }

  /** What the cluster still has to do. A partition whose replicas are all lost must stay as it is. */
  #missing(): string | undefined {
    const isLost = (id: number): boolean => this.#lost.some((host) => host.id === id);
    const image = this.#image;
    for (const { id, awaitsReplicas } of image.brokers()) {
      if (image.isActive(id) === isLost(id)) return `broker ${id} to be fenced or unfenced`;
      if (!isLost(id) && awaitsReplicas === true) return `broker ${id} to be filled`;
    }
    for (const [name, partition] of this.#partitions()) {
      const { leader, replicas, isr } = partition;
      if (hasLostLastCopy(partition)) continue;
      if (leader === NO_LEADER ? replicas.every(isLost) : isr.length === replicas.length) continue;
      return `${name}, which has the replicas ${replicas.join()} and the ISR ${isr.join()}`;
    }
    return this.#records.missing;
  }

  async #converge(): Promise<void> {
    this.#records.produceOnce();
    await this.#until(() => this.#missing());
  }

  #rest(): Promise<void> {
    return this.#withoutMoves('after the repair had ended', () => this.#world.clock.advance(QUIET_MS));
  }

  async #withoutMoves(when: string, action: () => Promise<unknown>): Promise<void> {
    const { violations } = this.#world;
    if (violations.first !== undefined) return;
    // A restarted node replays older images.
    let afterOffset = this.#image.offset;
    this.#world.onImage((view) => {
      if (view.offset <= afterOffset) return;
      const [move] = listReassignments(metadataOf(view));
      if (move !== undefined)
        violations.report(
          'needless-move',
          `${partitionName(move.topic, move.partition.partition)} was moved ${when}`,
        );
    });
    await action();
    afterOffset = Infinity;
  }

  async #submit(command: ControllerCommand): Promise<void> {
    let isDone = false;
    let retryAtMs = 0;
    await this.#until(() => {
      if (isDone) return undefined;
      const nowMs = this.#world.clock.monotonicMs();
      if (nowMs >= retryAtMs) {
        retryAtMs = nowMs + 2 * COMMAND_TIMEOUT_MS;
        void this.#world
          .leader()
          ?.node?.serving?.node.metadata.submit(command, COMMAND_TIMEOUT_MS)
          .then((response) => (isDone = !isFailure(response)));
      }
      return command.type;
    });
  }

  async #until(missing: () => string | undefined): Promise<void> {
    const { clock, violations } = this.#world;
    const endMs = clock.monotonicMs() + LIVENESS_MS;
    for (let what = missing(); what !== undefined && violations.first === undefined; what = missing()) {
      if (clock.monotonicMs() >= endMs)
        violations.report('repair-incomplete', `the run has waited ${LIVENESS_MS} ms for ${what}`);
      await clock.advance(STEP_MS);
    }
  }
}
