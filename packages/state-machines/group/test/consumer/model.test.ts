// Random consumers with faults: lost responses, crashes, slow and failed writes, and coordinators that move.
// A consumer uses a partition from the response that assigns it until it has reported that it revoked it, or
// until it learns that it is out. Two members may only use the same partition if the coordinator has removed
// one of them.

import { expect } from 'chai';
import type { ConsumerHeartbeatResponse } from '@tidemark/group';
import { itRepeatedly } from '../../../../../test/repeated.ts';
import { SeededPrng } from '../seeded-prng.ts';
import { ConsumerScenario, groupId, namesOf } from './consumer-scenario.ts';

interface Member {
  readonly name: string;
  readonly topics: readonly string[];
  readonly assignor: string | undefined;
  epoch: number;
  used: readonly string[];
  /** What the member may use after it has revoked the rest. */
  allowed: readonly string[];
  request: number | undefined;
  isFull: boolean;
}

const RUNS = Number(process.env['GROUP_MODEL_RUNS'] ?? 20);

class Model {
  readonly #prng: SeededPrng;
  readonly story: ConsumerScenario;
  members: Member[] = [];
  #next = 1;
  #topics = { a: { partitions: 5 }, b: { partitions: 3 } };

  constructor(seed: number) {
    this.#prng = new SeededPrng(seed);
    this.story = new ConsumerScenario(this.#topics);
  }

  add(): void {
    const topics = this.#prng.pick([['a'], ['b'], ['a', 'b'], ['a', 'b']]);
    const assignor = this.#prng.pick([undefined, undefined, 'uniform', 'range']);
    const state = { epoch: 0, used: [], allowed: [], request: undefined, isFull: false };
    this.members.push({ name: `m${this.#next++}`, topics, assignor, ...state });
  }

  step(): void {
    const prng = this.#prng;
    const { coordinator } = this.story;
    const dice = prng.below(100);
    const member = this.members.length === 0 ? undefined : prng.pick(this.members);
    if (dice < 4 && this.members.length < 6) this.add();
    else if (dice < 6 && member !== undefined) this.#remove(member, prng.chance(50));
    else if (dice < 8 && member !== undefined) this.#loseResponse(member);
    else if (dice < 10) coordinator.commitsAtOnce = !coordinator.commitsAtOnce;
    else if (dice < 11) coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    else if (dice < 12) coordinator.failHeld('NOT_ENOUGH_REPLICAS', this.story.nowMs);
    else if (dice < 15) coordinator.commit(coordinator.log.length, this.story.nowMs);
    else if (dice < 16) {
      this.#topics = { ...this.#topics, a: { partitions: Math.min(9, this.#topics.a.partitions + 1) } };
      this.story.setTopics(this.#topics, ['a']);
    } else if (dice < 17) this.story.failOver();
    else if (dice < 30) this.story.advance(prng.below(3_000));
    else if (member !== undefined) this.act(member);
    this.check();
  }

  #remove(member: Member, leaves: boolean): void {
    this.members = this.members.filter((each) => each !== member);
    if (leaves && member.epoch > 0) this.story.beat(member.name, -1);
  }

  #loseResponse(member: Member): void {
    member.request = undefined;
    member.isFull = true;
  }

  /** Reads a response, revokes partitions, or sends the next heartbeat. */
  act(member: Member): void {
    if (member.request !== undefined) {
      const response = this.story.respond(member.request) as ConsumerHeartbeatResponse | undefined;
      if (response !== undefined) this.#receive(member, response);
      return;
    }
    member.used = member.used.filter((partition) => member.allowed.includes(partition));
    const { topics, assignor, used, epoch } = member;
    const all = { topics, assignor, rebalanceTimeoutMs: 60_000 };
    const isFull = epoch === 0 || member.isFull;
    member.isFull = false;
    member.request = this.story.beat(member.name, epoch, { owned: used, ...(isFull ? all : {}) });
  }

  #receive(member: Member, response: ConsumerHeartbeatResponse): void {
    member.request = undefined;
    if (!response.ok) {
      if (['UNKNOWN_MEMBER_ID', 'FENCED_MEMBER_EPOCH', 'GROUP_ID_NOT_FOUND'].includes(response.error)) {
        Object.assign(member, { epoch: 0, used: [], allowed: [] });
      } else member.isFull = true;
      return;
    }
    member.epoch = response.memberEpoch;
    if (response.assignment === undefined) return;
    member.allowed = namesOf(response.assignment);
    member.used = [...new Set([...member.used, ...member.allowed])];
  }

  check(): void {
    const owners = new Map<string, Member>();
    for (const member of this.members) {
      for (const partition of member.used) {
        const other = owners.get(partition);
        const isShared = other !== undefined && this.#isMember(other) && this.#isMember(member);
        expect(isShared, `${partition} has two owners: ${other?.name} and ${member.name}`).to.equal(false);
        owners.set(partition, member);
      }
    }
  }

  /** A member that the coordinator has removed does not know that yet, so its partitions do not count. */
  #isMember({ name }: Member): boolean {
    const described = this.story.coordinator.shard.describe(groupId);
    return described.ok && described.group.members.some(({ memberId }) => memberId === name);
  }

  /** Without faults, everything gets exactly one owner. */
  converge(): void {
    const { story } = this;
    const { coordinator } = story;
    coordinator.commitsAtOnce = true;
    coordinator.nextFailure = undefined;
    coordinator.commit(coordinator.log.length, story.nowMs);
    for (let round = 0; round < 40; round++) {
      for (const member of this.members) for (let turn = 0; turn < 3; turn++) this.act(member);
      story.advance(2_000);
      this.check();
    }
    const wanted = Object.entries(this.#topics)
      .filter(([topic]) => this.members.some(({ topics }) => topics.includes(topic)))
      .flatMap(([topic, { partitions }]) => Array.from({ length: partitions }, (_, at) => `${topic}-${at}`));
    expect(this.members.flatMap(({ used }) => used).sort()).to.deep.equal(wanted.sort());
    expect(story.state).to.equal(this.members.length === 0 ? story.state : 'Stable');
  }
}

describe('a group with the consumer protocol under random faults', () => {
  itRepeatedly('never gives a partition to two members, and converges', RUNS, (runs) => {
    for (let seed = 1; seed <= runs; seed++) {
      const model = new Model(seed);
      try {
        model.add();
        for (let step = 0; step < 250; step++) model.step();
        model.converge();
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
    }
  });
});
