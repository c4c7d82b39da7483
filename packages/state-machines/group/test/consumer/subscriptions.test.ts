// Which topics members get while their permissions and the number of topics change.

import { expect } from 'chai';
import type { ConsumerHeartbeatResponse } from '@tidemark/group';
import { ConsumerScenario, namesOf } from './consumer-scenario.ts';
import { NAMES_PER_STEP } from './topics.ts';

const topics = { eu: { partitions: 2 }, us: { partitions: 2 } };
const ALL = 'eu-0 eu-1 us-0 us-1';
const PATTERN = { topics: [], pattern: 'eu|us' };

/** A client that takes every assignment at once. */
class Member {
  readonly denied = new Set<string>();
  readonly #scenario: ConsumerScenario;
  readonly #id: string;
  epoch = 0;
  #owned: readonly string[] = [];

  constructor(scenario: ConsumerScenario, id: string, subscription: object, ...denied: string[]) {
    this.#scenario = scenario;
    this.#id = id;
    for (const topic of denied) this.denied.add(topic);
    this.beat(subscription);
  }

  /** Returns its partitions, or the error. */
  beat(fields: object = {}): string {
    const mayDescribe = (topic: string): boolean => !this.denied.has(topic);
    const request = { owned: this.#owned, maxWaitMs: 0, mayDescribe, ...fields };
    const response = this.#scenario.respond(
      this.#scenario.beat(this.#id, this.epoch, request),
    ) as ConsumerHeartbeatResponse;
    if (!response.ok) return response.error;
    this.epoch = response.memberEpoch;
    if (response.assignment !== undefined) this.#owned = namesOf(response.assignment);
    return this.#owned.join(' ');
  }
}

/** What the members have after some heartbeats. */
function settled(...members: Member[]): string[] {
  for (let round = 0; round < 3; round++) for (const member of members) member.beat();
  return members.map((member) => member.beat());
}

describe('the permissions of members', () => {
  it('take effect for a pattern when they are granted and revoked', () => {
    const scenario = new ConsumerScenario(topics);
    const member = new Member(scenario, 'a', PATTERN, 'us');
    expect(settled(member)).deep.equal(['eu-0 eu-1']);
    member.denied.clear();
    scenario.aclsChanged();
    expect(settled(member)).deep.equal([ALL]);
    member.denied.add('eu');
    scenario.aclsChanged();
    expect(settled(member)).deep.equal(['us-0 us-1']);
  });

  it('count for each member of a pattern, also at the next coordinator', () => {
    const scenario = new ConsumerScenario(topics);
    const members = [new Member(scenario, 'a', PATTERN, 'us'), new Member(scenario, 'b', PATTERN, 'eu')];
    expect(settled(...members)).deep.equal(['eu-0 eu-1', 'us-0 us-1']);
    scenario.failOver();
    expect(settled(...members)).deep.equal(['eu-0 eu-1', 'us-0 us-1']);
    for (const member of members) member.denied.clear();
    members[0]!.denied.add('eu');
    members[1]!.denied.add('us');
    scenario.aclsChanged();
    expect(settled(...members)).deep.equal(['us-0 us-1', 'eu-0 eu-1']);
  });

  it('are checked for a new topic, and when a member has another principal', () => {
    const scenario = new ConsumerScenario({ eu: topics.eu });
    const member = new Member(scenario, 'a', PATTERN, 'us');
    scenario.setTopics(topics, ['us']);
    expect(settled(member)).deep.equal(['eu-0 eu-1']);
    expect(member.beat({ principal: 'User:other', mayDescribe: () => true })).equal(ALL);
  });

  it('are checked by the next coordinator if they have changed in between', () => {
    const scenario = new ConsumerScenario(topics);
    const member = new Member(scenario, 'a', PATTERN, 'us');
    member.denied.clear();
    member.denied.add('eu');
    scenario.failOver();
    expect(settled(member)).deep.equal(['us-0 us-1']);
  });

  it('cause no rebalance if they stay the same', () => {
    const scenario = new ConsumerScenario(topics);
    const members = [new Member(scenario, 'a', PATTERN, 'us'), new Member(scenario, 'b', PATTERN, 'us')];
    settled(...members);
    const { length } = scenario.coordinator.log;
    scenario.aclsChanged();
    scenario.failOver();
    settled(...members);
    expect(scenario.coordinator.log.length).equal(length);
  });

  it('take effect for named topics, with an error when none is left', () => {
    const scenario = new ConsumerScenario(topics);
    const [a, b] = ['a', 'b'].map((id) => new Member(scenario, id, { topics: ['eu', 'us'] })) as [
      Member,
      Member,
    ];
    a.denied.add('us');
    scenario.aclsChanged();
    expect(settled(a, b)).deep.equal(['eu-0 eu-1', 'us-0 us-1']);
    expect(a.beat({ topics: ['eu', 'us'] }), 'it repeats its topics').equal('eu-0 eu-1');
    a.denied.add('asia');
    expect(a.beat({ topics: ['eu', 'asia'] }), 'a new one').equal('TOPIC_AUTHORIZATION_FAILED');
    a.denied.add('eu');
    scenario.aclsChanged();
    expect(settled(a, b)).deep.equal(['TOPIC_AUTHORIZATION_FAILED', ALL]);
    a.denied.clear();
    scenario.aclsChanged();
    expect(settled(a, b).map((owned) => owned.split(' ').length)).deep.equal([2, 2]);
  });
});

describe('a pattern that is too costly for one step', () => {
  const others = Array.from(
    { length: 3 * NAMES_PER_STEP },
    (_, at) => [`t${at}`, { partitions: 1 }] as const,
  );
  const many = { ...Object.fromEntries(others), ...topics };

  it('finds its topics in several steps if it is new to the group', () => {
    const scenario = new ConsumerScenario(many);
    const member = new Member(scenario, 'a', PATTERN);
    scenario.advance(1);
    expect(member.beat()).equal(ALL);
  });

  it('keeps finding topics if the group has it, and loses none at the next coordinator', () => {
    const scenario = new ConsumerScenario({ eu: topics.eu });
    const member = new Member(scenario, 'a', PATTERN);
    scenario.setTopics(many, Object.keys(many));
    scenario.advance(1);
    expect(member.beat()).equal(ALL);
    const { epoch } = member;
    scenario.failOver();
    scenario.advance(1);
    expect([member.beat(), member.epoch]).deep.equal([ALL, epoch]);
    expect(settled(member, new Member(scenario, 'b', PATTERN))[1]).not.equal('');
  });
});
