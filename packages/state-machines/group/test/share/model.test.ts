// Random members of a share group with faults: lost responses, slow and failed writes, new partitions, and
// coordinators that move. Members only get partitions whose share state exists, and in the end all members
// and all partitions are in use.

import { expect } from 'chai';
import type { ConsumerHeartbeatResponse } from '@tidemark/group';
import { itRepeatedly } from '../../../../../test/repeated.ts';
import { namesOf } from '../consumer/consumer-scenario.ts';
import { SeededPrng } from '../seeded-prng.ts';
import { ShareScenario } from './share-scenario.ts';

interface Member {
  readonly name: string;
  readonly topics: readonly string[];
  epoch: number;
  partitions: readonly string[];
  request: number | undefined;
}

const RUNS = Number(process.env['GROUP_MODEL_RUNS'] ?? 20);

class Model {
  readonly #prng: SeededPrng;
  readonly #scenario: ShareScenario;
  readonly #states = new Set<string>();
  #members: Member[] = [];
  #next = 1;
  #topics = { a: { partitions: 2 }, b: { partitions: 3 } };

  constructor(seed: number) {
    this.#prng = new SeededPrng(seed);
    this.#scenario = new ShareScenario(this.#topics);
    this.#add();
  }

  #add(): void {
    const topics = this.#prng.pick([['a'], ['b'], ['a', 'b']]);
    this.#members.push({ name: `m${this.#next++}`, topics, epoch: 0, partitions: [], request: undefined });
  }

  step(): void {
    const prng = this.#prng;
    const { coordinator, nowMs } = this.#scenario;
    const dice = prng.below(100);
    const member = this.#members.length === 0 ? undefined : prng.pick(this.#members);
    if (dice < 5 && this.#members.length < 9) this.#add();
    else if (dice < 8 && member !== undefined) this.#remove(member);
    else if (dice < 10 && member !== undefined) member.request = undefined;
    else if (dice < 12) coordinator.commitsAtOnce = !coordinator.commitsAtOnce;
    else if (dice < 14) coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    else if (dice < 15) coordinator.failHeld('NOT_ENOUGH_REPLICAS', nowMs);
    else if (dice < 19) coordinator.commit(coordinator.log.length, nowMs);
    else if (dice < 20) {
      this.#topics = { ...this.#topics, a: { partitions: Math.min(9, this.#topics.a.partitions + 1) } };
      this.#scenario.setTopics(this.#topics, ['a']);
    } else if (dice < 21) this.#scenario.failOver();
    else if (dice < 35) this.#scenario.advance(prng.below(3_000));
    else if (dice < 50) this.#initialize(prng.chance(50) ? [0, 2] : undefined);
    else if (member !== undefined) this.#act(member);
  }

  #remove(member: Member): void {
    this.#members = this.#members.filter((each) => each !== member);
    if (this.#prng.chance(50) && member.epoch > 0) this.#scenario.share(member.name, -1);
  }

  #initialize(only?: readonly number[]): void {
    for (const { topic, partition } of this.#scenario.uninitialized?.partitions ?? []) {
      if (only?.includes(partition) ?? true) this.#states.add(`${topic}-${partition}`);
    }
    this.#scenario.initialized(only);
  }

  #act(member: Member): void {
    if (member.request === undefined) {
      const topics = member.epoch === 0 ? member.topics : undefined;
      member.request = this.#scenario.share(member.name, member.epoch, topics);
      return;
    }
    const response = this.#scenario.respond(member.request) as ConsumerHeartbeatResponse | undefined;
    if (response === undefined) return;
    member.request = undefined;
    if (!response.ok) {
      const isOut = ['UNKNOWN_MEMBER_ID', 'FENCED_MEMBER_EPOCH', 'GROUP_ID_NOT_FOUND'].includes(
        response.error,
      );
      if (isOut) Object.assign(member, { epoch: 0, partitions: [] });
      return;
    }
    member.epoch = response.memberEpoch;
    if (response.assignment === undefined) return;
    member.partitions = namesOf(response.assignment);
    for (const partition of member.partitions) expect(this.#states).to.include(partition);
  }

  converge(): void {
    const { coordinator } = this.#scenario;
    coordinator.commitsAtOnce = true;
    coordinator.nextFailure = undefined;
    coordinator.commit(coordinator.log.length, this.#scenario.nowMs);
    for (let round = 0; round < 40; round++) {
      this.#initialize();
      for (const member of this.#members) for (let turn = 0; turn < 3; turn++) this.#act(member);
      this.#scenario.advance(2_000);
    }
    const wanted = Object.entries(this.#topics)
      .filter(([topic]) => this.#members.some(({ topics }) => topics.includes(topic)))
      .flatMap(([topic, { partitions }]) => Array.from({ length: partitions }, (_, at) => `${topic}-${at}`));
    const used = new Set(this.#members.flatMap(({ partitions }) => partitions));
    expect([...used].sort()).to.deep.equal(wanted.sort());
    for (const { name, partitions } of this.#members) expect(partitions, name).not.to.have.length(0);
  }
}

describe('a share group under random faults', () => {
  itRepeatedly('assigns only partitions with a share state, and in the end all of them', RUNS, (runs) => {
    for (let seed = 1; seed <= runs; seed++) {
      const model = new Model(seed);
      try {
        for (let step = 0; step < 250; step++) model.step();
        model.converge();
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
    }
  });
});
