// Changes the voters on behalf of the nemesis: adds and removes voters, and wipes their disks. At most one
// voter's disk is lost at a time, and only if the remaining voters are a majority of every set that may take
// effect.

import { findVoter, isSameReplica, replicaName, type ReplicaKey, type Voter } from '@tidemark/raft';
import { type SimPrng } from '../../ports/sim-prng.ts';
import { type SimHost } from '../nodes/sim-host.ts';
import { type SimWorld } from '../nodes/sim-world.ts';

const COMMAND_TIMEOUT_MS = 1_000;
/**
 * Number of attempts for a change. Most fail because there is no leader or the replica has not caught up yet.
 */
const CHANGE_TRIES = 8;
const RETRY_MS = 120;

type Change =
  | { readonly type: 'add'; readonly voter: Voter }
  | { readonly type: 'remove'; readonly replica: ReplicaKey };

export class VoterChanges {
  readonly #world: SimWorld;
  /** The voter that lost its disk most recently. */
  #wiped: SimHost | undefined;
  /** Number of changes in progress. */
  #underWay = 0;
  #isStopped = false;

  constructor(world: SimWorld) {
    this.#world = world;
  }

  /** Stops all changes. */
  stop(): void {
    this.#isStopped = true;
  }

  isVoter(host: SimHost): boolean {
    return findVoter(this.#world.voters(), host.key) !== undefined;
  }

  /**
   * Whether the quorum can tolerate the loss of this host's disk: no other disk is lost, no change is in
   * progress, and all nodes know the same voter set, which has a majority without the host.
   */
  maySpare(host: SimHost): boolean {
    if (this.#lost !== undefined || this.#underWay > 0) return false;
    const name = (voters: readonly Voter[]): string => voters.map(replicaName).join();
    const committed = this.#committedVoters();
    const known = name(committed);
    if (!this.#world.hosts.every(({ node }) => node !== undefined && name(node.status.voters) === known)) {
      return false;
    }
    return !this.isVoter(host) || committed.length >= 3;
  }

  /**
   * Wipes the host's disk. A voter regains its vote by itself, but sometimes an operator removes and adds it
   * at the same time.
   */
  lose(host: SimHost, prng: SimPrng): void {
    if (this.isVoter(host)) this.#wiped = host;
    host.wipe();
    if (prng.below(4) === 0) void this.#replaceLost(host, prng);
  }

  /** Whether no committed voter lacks its disk. */
  get isComplete(): boolean {
    return this.#lost === undefined;
  }

  /** The committed voter that stands for the wiped host: its old directory or the vacancy. */
  get #lost(): ReplicaKey | undefined {
    const key = this.#wiped?.key;
    return this.#committedVoters().find(
      (voter) => voter.nodeId === key?.nodeId && !isSameReplica(voter, key),
    );
  }

  async change(prng: SimPrng, type: 'add' | 'remove'): Promise<void> {
    for (let turn = 0; turn < CHANGE_TRIES && !this.#isStopped && this.#lost === undefined; turn++) {
      const voters = this.#world.voters();
      if (type === 'remove') {
        const gone = voters[prng.below(voters.length)];
        if (gone === undefined || voters.length <= 2) return;
        if (await this.#send({ type, replica: { nodeId: gone.nodeId, directoryId: gone.directoryId } }))
          return;
      } else {
        const outside = this.#world.hosts.filter((host) => !this.isVoter(host));
        const host = outside[prng.below(Math.max(1, outside.length))];
        if (host === undefined) return;
        if (await this.#send({ type, voter: { ...host.key, endpoint: host.endpoint } })) return;
      }
      await this.#sleep(RETRY_MS);
    }
  }

  async #replaceLost(host: SimHost, prng: SimPrng): Promise<void> {
    for (let turn = 0; turn < CHANGE_TRIES && !this.isComplete && !this.#isStopped; turn++) {
      await this.#sleep(RETRY_MS);
      const replica = this.#lost;
      if (replica !== undefined) await this.#send({ type: 'remove', replica });
    }
    if (!this.isVoter(host)) await this.change(prng, 'add');
  }

  #committedVoters(): readonly Voter[] {
    return this.#world.checks.committedVoters ?? this.#world.initialVoters;
  }

  async #send(change: Change): Promise<boolean> {
    const host = this.#world.leader();
    if (host?.node === undefined || host.isPaused) return false;
    const { trace } = this.#world.clock;
    const target = replicaName(change.type === 'add' ? change.voter : change.replica);
    trace.note('change voters', change.type, target);
    this.#underWay++;
    try {
      // A node that ends does not respond.
      const response = await Promise.race([
        host.node.changeVoters(change, COMMAND_TIMEOUT_MS),
        this.#sleep(COMMAND_TIMEOUT_MS * 2).then(() => undefined),
      ]);
      trace.note('voters', response?.ok, response?.ok === false ? response.error : '');
      return response?.ok === true;
    } finally {
      this.#underWay--;
    }
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#world.clock.after(ms, resolve));
  }
}
