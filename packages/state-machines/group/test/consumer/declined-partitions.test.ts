// Members that decline partitions, because their handlers are stuck.

import { expect } from 'chai';
import fc from 'fast-check';
import type { MemberId } from '@tidemark/group';
import { avoidDeclined, MAX_DECLINED_PARTITIONS } from '../../src/consumer/declined-partitions.ts';
import { ClassicMember } from './classic-member.ts';
import { ConsumerScenario, keysOf, namesOf } from './consumer-scenario.ts';
import { topicIdOf } from './topics.ts';

interface Member {
  readonly has?: readonly string[];
  readonly topics?: readonly string[];
  /** The time of each decline. */
  readonly declines?: Readonly<Record<string, number>>;
}

function avoid(group: Readonly<Record<string, Member>>): Record<string, readonly string[]> {
  const entries = Object.entries(group) as [MemberId, Member][];
  const result = avoidDeclined(
    new Map(entries.map(([id, { has = [] }]) => [id, keysOf(has)])),
    entries.map(([memberId, { topics = ['t'] }]) => ({ memberId, topics: new Set(topics) })),
    new Map([[topicIdOf('t'), { name: 't' }]]),
    (id) =>
      new Map(Object.entries(group[id]!.declines ?? {}).map(([name, ms]) => [[...keysOf([name])][0]!, ms])),
  );
  return Object.fromEntries([...result].map(([id, keys]) => [id, namesOf(keys)]));
}

describe('avoidDeclined', () => {
  it('moves a declined partition to the least loaded subscriber', () => {
    const a = { has: ['t-0', 't-1'], declines: { 't-0': 1 } };
    const result = avoid({ a, b: { has: ['t-2', 't-3'] }, c: { has: ['t-4'] }, d: { topics: ['other'] } });
    expect(result).to.deep.equal({ a: ['t-1'], b: ['t-2', 't-3'], c: ['t-0', 't-4'], d: [] });
  });

  it('gives a partition that all have declined to the member that did so first', () => {
    const a = { has: ['t-0'], declines: { 't-0': 2 } };
    expect(avoid({ a })).to.deep.equal({ a: ['t-0'] });
    expect(avoid({ a, b: { declines: { 't-0': 1 } } })).to.deep.equal({ a: [], b: ['t-0'] });
  });

  it('gives each partition one owner, moves only declined ones, and avoids decliners if it can', () => {
    const partition = fc.record({ owner: fc.nat(2), decliners: fc.subarray([0, 1, 2]) });
    fc.assert(
      fc.property(fc.array(partition, { maxLength: 8 }), (drawn) => {
        const partitions = drawn.map((each, at) => ({ ...each, name: `t-${at}` }));
        const memberOf = (id: number): Member => ({
          has: partitions.filter(({ owner }) => owner === id).map(({ name }) => name),
          declines: Object.fromEntries(
            partitions.filter(({ decliners }) => decliners.includes(id)).map(({ name }) => [name, id]),
          ),
        });
        const result = avoid({ 0: memberOf(0), 1: memberOf(1), 2: memberOf(2) });
        for (const { name, owner, decliners } of partitions) {
          const owners = [0, 1, 2].filter((id) => result[id]!.includes(name));
          expect(owners).to.have.length(1);
          if (!decliners.includes(owner)) expect(owners).to.deep.equal([owner]);
          if (decliners.length < 3) expect(decliners).not.to.include(owners[0]);
        }
      }),
    );
  });
});

describe('a heartbeat that declines partitions', () => {
  const settings = { initialRebalanceDelayMs: 0, minSessionTimeoutMs: 1 };

  it('moves them to a classic member, also if the coordinator changes', () => {
    const scenario = new ConsumerScenario({ orders: { partitions: 4 } }, settings);
    const old = new ClassicMember(scenario, 'old');
    old.sync(old.join(), [['old', [0, 1, 2, 3]]]);
    scenario.beat('new', 0);
    old.sync(old.join());
    const fields = { declined: keysOf(['orders-2']), maxWaitMs: 0 };
    const declining = scenario.beat('new', 2, { ...fields, owned: ['orders-2', 'orders-3'] });
    expect(scenario.responseText(declining)).to.equal('2: orders-3');
    scenario.failOver();
    const released = scenario.beat('new', 2, { ...fields, owned: ['orders-3'] });
    expect(scenario.responseText(released)).to.equal('4: orders-3');
    expect(old.heartbeat()).to.equal('REBALANCE_IN_PROGRESS');
    expect(old.sync(old.join())).to.deep.equal([0, 1, 2]);
    expect(scenario.responseText(scenario.beat('new', 4, fields))).to.equal('4: unchanged');
  });

  it('is not remembered for partitions that do not exist', () => {
    const scenario = new ConsumerScenario({ orders: { partitions: 1 } }, settings);
    const joined = scenario.responseText(scenario.beat('a', 0));
    const fields = { declined: keysOf(['orders-1', 'other-0']), owned: ['orders-0'], maxWaitMs: 0 };
    const epoch = Number.parseInt(joined);
    expect(scenario.responseText(scenario.beat('a', epoch, fields))).to.equal(`${epoch}: unchanged`);
  });

  it('is rejected beyond the limit', () => {
    const scenario = new ConsumerScenario({ orders: { partitions: 1 } }, settings);
    const declined = keysOf(Array.from({ length: MAX_DECLINED_PARTITIONS + 1 }, (_, at) => `orders-${at}`));
    expect(scenario.responseText(scenario.beat('a', 0, { declined }))).to.equal('INVALID_REQUEST');
  });
});
