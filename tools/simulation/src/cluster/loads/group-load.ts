// The consumer group workload: `__consumer_offsets` with three replicas, and groups whose members share the
// partitions of a topic. At the end every group must settle: one generation, one owner for each partition,
// and no committed offset lower than an acknowledged one.

import { OFFSETS_TOPIC } from '@tidemark/core';
import type { SimPrng } from '../../ports/sim-prng.ts';
import type { GroupHistory } from '../checkers/group-history.ts';
import { RECORD_TOPIC } from '../checkers/replica-checks.ts';
import type { SimWorld } from '../nodes/sim-world.ts';
import { DirectGroupRequests } from './direct-group-requests.ts';
import { GroupClient, type GroupClientOptions } from './group-client.ts';
import type { GroupRequests } from './group-requests.ts';
import type { ClientLink } from './record-client.ts';
import { tryCreateTopic } from './try-create-topic.ts';

export interface GroupLoadOptions {
  readonly groups: number;
  readonly membersPerGroup: number;
  readonly partitions: number;
  readonly pauseMs: number;
  readonly link: ClientLink;
}

const COORDINATORS = 2;

export class GroupLoad {
  readonly #world: SimWorld;
  readonly #options: GroupLoadOptions;
  readonly #prng: SimPrng;
  readonly #clients = new Map<string, readonly GroupClient[]>();
  #isStopped = false;

  /** `requestsOf` creates the protocol of a member. Without it, members call the coordinator directly. */
  constructor(
    world: SimWorld,
    history: GroupHistory,
    options: GroupLoadOptions,
    prng: SimPrng,
    requestsOf?: (name: string, options: GroupClientOptions) => GroupRequests,
  ) {
    this.#world = world;
    this.#options = options;
    this.#prng = prng;
    const { groups, membersPerGroup, ...each } = options;
    for (let number = 1; number <= groups; number++) {
      const group = `group-${number}`;
      const clients = Array.from({ length: membersPerGroup }, (_, member) => {
        const instance = prng.chance(3) ? `instance-${member}` : undefined;
        const partitionState = { ...each, group, instance, topic: RECORD_TOPIC, coordinators: COORDINATORS };
        const own = prng.fork(`${group} ${member}`);
        const requests =
          requestsOf?.(`${group}-${member}`, partitionState) ??
          new DirectGroupRequests(world, partitionState, own);
        return new GroupClient(world, history, partitionState, requests, own);
      });
      this.#clients.set(group, clients);
    }
  }

  start(): void {
    this.#create();
  }

  /** Ends the faults of clients. */
  stopFaults(): void {
    this.#isStopped = true;
    this.#each((client) => client.stopFaults());
  }

  stop(): void {
    this.#each((client) => client.stop());
  }

  /** Why a group has not settled yet, or undefined. */
  get missing(): string | undefined {
    if (!this.#isCreated) return undefined;
    for (const [group, clients] of this.#clients) {
      const assignments = clients.map(({ assignment }) => assignment);
      const generations = new Set(assignments.map((assignment) => assignment?.generation));
      if (generations.size > 1 || generations.has(undefined)) {
        return `one generation of ${group}: ${assignments.map((each) => each?.generation ?? '-').join()}`;
      }
      const owned = assignments.flatMap((assignment) => assignment?.partitions ?? []);
      if (new Set(owned).size !== this.#options.partitions || owned.length !== this.#options.partitions) {
        return `an owner for each partition of ${group}: ${owned.join()}`;
      }
    }
    return undefined;
  }

  /**
   * Wait for both topics, because a coordinator deletes the offsets of topics that its metadata does not
   * contain.
   */
  get #isCreated(): boolean {
    return [OFFSETS_TOPIC, RECORD_TOPIC].every((topic) => this.#isPresent(topic));
  }

  #isPresent(topic: string): boolean {
    return this.#world.hosts.some(({ node }) => (node?.partitionsOf(topic).length ?? 0) > 0);
  }

  #each(visit: (client: GroupClient) => void): void {
    for (const clients of this.#clients.values()) clients.forEach(visit);
  }

  /** Retries until the topic exists, then starts all members. */
  #create(): void {
    if (this.#isCreated) {
      this.#each((client) => client.start());
      return;
    }
    const { clock, hosts } = this.#world;
    if (this.#isStopped) return;
    const { node } = hosts[this.#prng.below(hosts.length)]!;
    const again = (): void => void clock.after(50, () => this.#create());
    if (node?.holdsRecords !== true || this.#isPresent(OFFSETS_TOPIC)) {
      again();
      return;
    }
    tryCreateTopic(clock, node, OFFSETS_TOPIC, COORDINATORS, again);
  }
}
