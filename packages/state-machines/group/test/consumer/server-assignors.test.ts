// The assignors of the coordinator: even, sticky, and near the replicas where that costs nothing.

import { expect } from 'chai';
import fc from 'fast-check';
import {
  type MemberId,
  type PartitionSet,
  type ServerAssignorMember,
  serverAssignors,
} from '@tidemark/group';
import { keysOf, namesOf } from './consumer-scenario.ts';
import { testTopics, type TestTopic } from './topics.ts';

type Fields = {
  readonly topics?: readonly string[];
  readonly owns?: readonly string[];
  readonly rack?: string;
};

function assign(
  assignor: string,
  topics: Readonly<Record<string, TestTopic>>,
  members: Readonly<Record<string, Fields>>,
): Record<string, readonly string[]> {
  const directory = testTopics(topics);
  const input = Object.entries(members).map(([memberId, fields]): ServerAssignorMember => ({
    memberId: memberId as MemberId,
    instanceId: undefined,
    rack: fields.rack,
    topics: new Set(fields.topics ?? Object.keys(topics)),
    previous: keysOf(fields.owns ?? []),
  }));
  const { assign: run } = serverAssignors.find(({ name }) => name === assignor)!;
  const assigned = run(
    input,
    Object.keys(topics).map((name) => directory.byName(name)!),
    () => true,
  );
  return Object.fromEntries(
    [...assigned].map(([id, partitions]: [string, PartitionSet]) => [id, namesOf(partitions)]),
  );
}

describe('the uniform assignor', () => {
  it('moves as few partitions as possible', () => {
    const owns = ['t-0', 't-1', 't-2', 't-3', 't-4'];
    expect(assign('uniform', { t: { partitions: 5 } }, { a: { owns }, b: {} })).to.deep.equal({
      a: ['t-0', 't-1', 't-2'],
      b: ['t-3', 't-4'],
    });
    const left = { a: { owns: ['t-0', 't-4'] }, b: { owns: ['t-3'] } };
    expect(assign('uniform', { t: { partitions: 5 } }, left)).to.deep.equal({
      a: ['t-0', 't-1', 't-4'],
      b: ['t-2', 't-3'],
    });
  });

  it('prefers members in the rack of a replica', () => {
    const racks = [['x'], ['y'], ['x'], ['y']];
    const members = { a: { rack: 'y' }, b: { rack: 'x' } };
    expect(assign('uniform', { t: { partitions: 4, racks } }, members)).to.deep.equal({
      a: ['t-1', 't-3'],
      b: ['t-0', 't-2'],
    });
    const joins = { a: { rack: 'y', owns: ['t-0', 't-1', 't-2', 't-3'] }, b: { rack: 'x' } };
    expect(assign('uniform', { t: { partitions: 4, racks } }, joins)).to.deep.equal({
      a: ['t-1', 't-3'],
      b: ['t-0', 't-2'],
    });
  });

  it('does not look at all partitions of a member for each one that it moves', () => {
    const count = 300;
    const racks = Array.from({ length: count }, (_, at) => [at % 2 === 0 ? 'x' : 'y']);
    const topic = testTopics({ t: { partitions: count, racks } }).byName('t')!;
    let lookupCount = 0;
    const topics = new Set(['t']);
    topics.has = () => ++lookupCount > 0;
    const member = (rack: string, owns: readonly string[]): ServerAssignorMember => {
      return { memberId: rack as MemberId, instanceId: undefined, rack, topics, previous: keysOf(owns) };
    };
    const members = [
      member(
        'x',
        racks.map((_, at) => `t-${at}`),
      ),
      member('y', []),
    ];
    const assigned = serverAssignors[0]!.assign(members, [topic], () => true);
    expect([...assigned].map(([, { size }]) => size)).to.deep.equal([count / 2, count / 2]);
    expect(lookupCount).to.be.within(1, 2 * count);
  });

  it('gives every partition one subscriber, evenly, and does not change its own result', () => {
    const names = ['p', 'q', 'r'];
    const someTopics = fc.subarray(names, { minLength: 1 });
    fc.assert(
      fc.property(
        fc.array(fc.nat(6), { minLength: 3, maxLength: 3 }),
        fc.array(someTopics, { minLength: 1, maxLength: 6 }),
        (counts, lists) => {
          const topics = Object.fromEntries(
            names
              .filter((name) => lists.some((list) => list.includes(name)))
              .map((name, at) => [name, { partitions: counts[at]! }]),
          );
          const members = Object.fromEntries(lists.map((list, at) => [`m${at}`, { topics: list }]));
          const assigned = assign('uniform', topics, members);
          const all = Object.entries(topics).flatMap(([name, { partitions }]) =>
            Array.from({ length: partitions }, (_, at) => `${name}-${at}`),
          );
          expect(Object.values(assigned).flat().sort()).to.deep.equal(all.sort());
          for (const [id, owned] of Object.entries(assigned)) {
            for (const [other, fewer] of Object.entries(assigned)) {
              const couldMove = owned.some((name) => members[other]!.topics.includes(name.split('-')[0]!));
              if (couldMove) expect(owned.length, `${id} and ${other}`).to.be.at.most(fewer.length + 1);
            }
          }
          const again = Object.fromEntries(
            lists.map((list, at) => [`m${at}`, { topics: list, owns: assigned[`m${at}`]! }]),
          );
          expect(assign('uniform', topics, again)).to.deep.equal(assigned);
        },
      ),
    );
  });
});

describe('the range assignor of the coordinator', () => {
  it('assigns topics alike, and new members come last', () => {
    const topics = { t: { partitions: 3 }, u: { partitions: 3 } };
    const owns = ['t-0', 't-1', 't-2', 'u-0', 'u-1', 'u-2'];
    expect(assign('range', topics, { b: { owns }, a: {} })).to.deep.equal({
      b: ['t-0', 't-1', 'u-0', 'u-1'],
      a: ['t-2', 'u-2'],
    });
  });
});
