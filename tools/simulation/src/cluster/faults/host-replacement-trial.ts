// Replaces a host of a healthy cluster by one with the same node ID, an empty disk and another address. No
// node's configuration changes. The old host returns, and its supervisor restarts it whenever it exits. It
// has the only replica of a topic, so an operator either accepts that loss or goes back to the old host.

import { findVoter } from '@tidemark/raft';
import type { SimPrng } from '../../ports/sim-prng.ts';
import type { SimHost } from '../nodes/sim-host.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import { acceptLosses } from './disk-replacements.ts';

const SINGLE_TOPIC = 'single-replica';
const STEP_TIMEOUT_MS = 15_000;
const SLICE_MS = 20;
/** Longer than a session, after which a new host would get the ID. */
const OUTAGE_MS = 2_000;

export class HostReplacementTrial {
  readonly #world: SimWorld;
  readonly #prng: SimPrng;

  constructor(world: SimWorld, prng: SimPrng) {
    this.#world = world;
    this.#prng = prng;
  }

  async run(): Promise<void> {
    const { clock, hosts, network } = this.#world;
    const voters = this.#world.voters();
    const old = this.#prng.pick(hosts.filter(({ key }) => voters.length >= 3 || !findVoter(voters, key)));
    const others = hosts.filter((host) => host !== old);
    const successor = old.successor();
    await this.#until('all nodes to be ready', () => hosts.every(isReady));
    await this.#createSingleReplica(old);
    if (this.#prng.chance(2)) await this.#startTooEarly(successor, old);

    clock.trace.note('replace host', old.id);
    network.partition(
      [old.machine],
      others.map(({ machine }) => machine),
    );
    hosts[hosts.indexOf(old)] = successor;
    successor.start();
    if (this.#prng.chance(2)) {
      await this.#until('the replacement to begin', () => successor.node?.status.leader !== undefined);
      await clock.advance(this.#prng.below(100));
      this.#restartSome();
    }
    await this.#until(`the successor of node ${old.id} to be ready`, () => isReady(successor));
    await clock.advance(OUTAGE_MS);
    if (this.#singleLeader !== -1)
      this.#world.violations.report(
        'silent-loss',
        `the empty successor of node ${old.id} leads its partition`,
      );
    if (this.#prng.chance(3)) return this.#goBack(old, successor);
    await this.#until('the loss to be accepted', () => acceptLosses(this.#world));
    await clock.advance(OUTAGE_MS);

    if (this.#prng.chance(2)) {
      successor.end('kill');
      await clock.advance(OUTAGE_MS);
    }
    network.heal();
    // The first exit is that of the process that was cut off, and the second one follows a restart.
    await this.#refuse(old, successor);
    await this.#refuse(old, successor);

    // Without the old host's claims, only the metadata shows that its address is outdated.
    if (!this.#prng.chance(3)) for (const { machine } of others) network.block(old.machine, machine);
    for (const host of others) host.end('kill');
    this.#restartSome();
    await this.#until('restarted nodes to be ready', () => hosts.every(isReady));
    this.#checkOwner(successor);
    if (findVoter(voters, old.key) && !findVoter(this.#world.voters(), successor.key))
      this.#world.violations.report('node-id-taken', `the successor of node ${old.id} has no vote`);
  }

  get #singleLeader(): number | undefined {
    return this.#world.furthest()?.partitionsOf(SINGLE_TOPIC)[0]?.leader;
  }

  #createSingleReplica(host: SimHost): Promise<void> {
    const assignments = [{ partition: 0, replicas: [host.id] }];
    const topics = [
      { name: SINGLE_TOPIC, partitionCount: 0, replicationFactor: 0, assignments, configs: new Map() },
    ];
    return this.#until('a topic with one replica', () => {
      if (this.#singleLeader === host.id) return true;
      void host.node?.serving?.node.metadata.submit(
        { type: 'createTopics', topics, validateOnly: false },
        OUTAGE_MS,
      );
      return false;
    });
  }

  /** The duplicate is refused even while the owner is down. Its operator then empties its disk. */
  async #startTooEarly(duplicate: SimHost, owner: SimHost): Promise<void> {
    await this.#refuse(duplicate, owner);
    owner.end('kill');
    await this.#refuse(duplicate, owner);
    owner.start();
    await this.#until(`node ${owner.id} to be ready again`, () => isReady(owner));
    duplicate.wipe();
  }

  async #goBack(old: SimHost, successor: SimHost): Promise<void> {
    const { hosts, network } = this.#world;
    successor.end('kill');
    old.end('kill');
    hosts[hosts.indexOf(successor)] = old;
    network.heal();
    old.start();
    await this.#until('the last copy to lead again', () => isReady(old) && this.#singleLeader === old.id);
    this.#checkOwner(old);
  }

  #restartSome(): void {
    for (const host of this.#world.hosts) {
      if (this.#prng.chance(2)) host.end('kill');
      host.start();
    }
  }

  async #refuse(rival: SimHost, owner: SimHost): Promise<void> {
    const { rejections } = rival;
    rival.start();
    await this.#until(`machine ${rival.machine} to exit`, () => {
      this.#checkOwner(owner);
      return rival.rejections > rejections;
    });
  }

  #checkOwner({ id, key, machine }: SimHost): void {
    if (this.#world.furthest()?.registeredDirectory(id) === key.directoryId) return;
    this.#world.violations.report('node-id-taken', `machine ${machine} has lost the ID ${id}`);
  }

  async #until(what: string, isDone: () => boolean): Promise<void> {
    const { clock, violations } = this.#world;
    const endMs = clock.monotonicMs() + STEP_TIMEOUT_MS;
    while (violations.first === undefined && !isDone()) {
      if (clock.monotonicMs() >= endMs)
        violations.report('liveness', `waited ${STEP_TIMEOUT_MS} ms for ${what}`);
      await clock.advance(SLICE_MS);
    }
  }
}

const isReady = ({ node }: SimHost): boolean =>
  node?.serving !== undefined && node.serving.node.catchUp.pending === undefined;
