// A group member in a simulated cluster, which behaves like a client library: it joins, assigns partitions if
// it is the group leader, fetches committed offsets, commits, sends heartbeats, and sometimes dies. It sends
// one request at a time and records the responses in the history.

import { NO_MEMBER_ID } from '@tidemark/group';
import { type SimPrng } from '../../ports/sim-prng.ts';
import { type GroupHistory } from '../checkers/group-history.ts';
import { type GroupRequests, type JoinResult, type Member } from './group-requests.ts';
import { type ClientLink } from './record-client.ts';
import { type SimWorld } from '../nodes/sim-world.ts';

export interface GroupClientOptions {
  readonly group: string;
  /** The group instance id of a static member (KIP-345). */
  readonly instance: string | undefined;
  readonly topic: string;
  readonly partitions: number;
  /** Number of partitions of `__consumer_offsets`. */
  readonly coordinators: number;
  readonly pauseMs: number;
  readonly link: ClientLink;
}

const CRASH_ONE_IN = 120;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

export class GroupClient {
  readonly #world: SimWorld;
  readonly #history: GroupHistory;
  readonly #options: GroupClientOptions;
  readonly #prng: SimPrng;
  readonly #requests: GroupRequests;
  #memberId: string = NO_MEMBER_ID;
  /** -1: not a member, must join. */
  #generation = -1;
  /** The assigned partitions, and whether the committed offset of each is known. */
  #owned = new Map<number, boolean>();
  #faultsStopped = false;
  #isStopped = false;
  /** Whether its generation was confirmed since `stopFaults`. */
  #isConfirmed = false;

  constructor(
    world: SimWorld,
    history: GroupHistory,
    options: GroupClientOptions,
    requests: GroupRequests,
    prng: SimPrng,
  ) {
    this.#world = world;
    this.#history = history;
    this.#options = options;
    this.#requests = requests;
    this.#prng = prng;
  }

  start(): void {
    void this.#run();
  }

  /** Ends deaths and network faults. Fetches the committed offset of every partition again. */
  stopFaults(): void {
    this.#faultsStopped = true;
    this.#requests.stopFaults();
    for (const partition of this.#owned.keys()) this.#owned.set(partition, false);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** The generation and partitions of this member. Undefined until it has settled. */
  get assignment(): { readonly generation: number; readonly partitions: readonly number[] } | undefined {
    if (!this.#isConfirmed || [...this.#owned.values()].includes(false)) return undefined;
    return { generation: this.#generation, partitions: [...this.#owned.keys()] };
  }

  get #member(): Member {
    return { memberId: this.#memberId, generation: this.#generation };
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      await this.#pause((this.#prng.below(2_000) * this.#options.pauseMs) / 1_000);
      if (!this.#faultsStopped && this.#prng.chance(CRASH_ONE_IN)) this.#die();
      if (this.#generation < 0) await this.#join();
      else await this.#work();
    }
  }

  /** Another process takes over. A static member keeps its instance id. */
  #die(): void {
    this.#world.clock.trace.note('member dies', this.#options.group, this.#memberId);
    this.#memberId = NO_MEMBER_ID;
    this.#leave();
    this.#requests.restart();
  }

  #leave(): void {
    this.#generation = -1;
    this.#owned.clear();
    this.#isConfirmed = false;
  }

  async #join(): Promise<void> {
    const joined = await this.#requests.join(this.#memberId);
    if (joined === undefined) return;
    if (joined.error !== undefined) {
      if (joined.error === 'MEMBER_ID_REQUIRED') this.#memberId = joined.memberId!;
      else this.#onRejected(joined.error);
      return;
    }
    this.#memberId = joined.memberId;
    await this.#sync(joined);
  }

  async #sync(joined: JoinResult): Promise<void> {
    const { group, instance } = this.#options;
    const { memberId, generation, toAssign = [] } = joined;
    const synced = await this.#requests.sync(joined, this.#assign(toAssign));
    if (synced === undefined) return;
    if (synced.error !== undefined) {
      this.#onRejected(synced.error);
      return;
    }
    const text = decoder.decode(synced.assignment);
    const partitions = text === '' ? [] : text.split(',').map(Number);
    this.#history.assigned(group, generation, instance ?? memberId, partitions);
    this.#generation = generation;
    this.#owned = new Map(partitions.map((partition) => [partition, false]));
    this.#isConfirmed = false;
  }

  /** Round-robin. */
  #assign(members: readonly string[]): ReadonlyMap<string, Uint8Array> {
    const all = Array.from({ length: this.#options.partitions }, (_, partition) => partition);
    return new Map(
      members.map((member, turn) => [
        member,
        encoder.encode(all.filter((partition) => partition % members.length === turn).join()),
      ]),
    );
  }

  async #work(): Promise<void> {
    const owned = [...this.#owned];
    const draw = this.#prng.below(4);
    const unknown = owned.find(([, isKnown]) => !isKnown);
    const [partition] = unknown ?? owned[this.#prng.below(Math.max(1, owned.length))] ?? [];
    if (draw === 0 || partition === undefined) await this.#heartbeat();
    else if (unknown !== undefined) await this.#fetch(partition);
    else await this.#commit(partition);
  }

  async #heartbeat(): Promise<void> {
    const faultsWereStopped = this.#faultsStopped;
    const response = await this.#requests.heartbeat(this.#member);
    if (response === undefined) return;
    if (response.error === undefined) this.#isConfirmed = faultsWereStopped;
    else this.#onRejected(response.error);
  }

  async #fetch(partition: number): Promise<void> {
    const { group } = this.#options;
    const generation = this.#generation;
    const floor = this.#history.floor(group, partition, generation);
    const response = await this.#requests.fetchOffset(partition);
    if (response === undefined) return;
    if (response.error !== undefined) {
      this.#onRejected(response.error);
      return;
    }
    this.#history.fetched(group, partition, response.offset, generation, floor);
    if (this.#owned.has(partition)) this.#owned.set(partition, true);
  }

  async #commit(partition: number): Promise<void> {
    const { group } = this.#options;
    const generation = this.#generation;
    const offset = this.#history.sending(group, partition, generation);
    const reportedBefore = this.#history.newestReported(group);
    const response = await this.#requests.commitOffset(this.#member, partition, offset);
    if (response === undefined) {
      if (this.#requests.canArriveLate) this.#history.mayArriveLate(group, partition, offset);
      return;
    }
    if (response.error !== undefined) this.#onRejected(response.error);
    else this.#history.acknowledged(group, partition, offset, generation, reportedBefore);
  }

  #onRejected(error: string): void {
    if (error === 'UNKNOWN_MEMBER_ID' || error === 'FENCED_INSTANCE_ID') {
      this.#memberId = NO_MEMBER_ID;
      this.#leave();
    } else if (error === 'ILLEGAL_GENERATION' || error === 'REBALANCE_IN_PROGRESS') this.#leave();
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#world.clock.after(ms, resolve);
    });
  }
}
