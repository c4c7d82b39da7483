// The assignor of share groups: every partition has a member and every member a partition, evenly.

import { expect } from 'chai';
import fc from 'fast-check';
import { type MemberId, type PartitionKey, type ServerAssignorMember, simpleAssignor } from '@tidemark/group';
import { keysOf, namesOf } from '../consumer/consumer-scenario.ts';
import { testTopics } from '../consumer/topics.ts';

type Counts = Readonly<Record<string, number>>;
type Assigned = Readonly<Record<string, readonly string[]>>;

function assign(topics: Counts, members: Assigned, before: Assigned = {}, notReady: readonly string[] = []) {
  const directory = testTopics(
    Object.fromEntries(Object.entries(topics).map(([name, partitions]) => [name, { partitions }])),
  );
  const input = Object.entries(members).map(([memberId, names]): ServerAssignorMember => ({
    memberId: memberId as MemberId,
    instanceId: undefined,
    rack: undefined,
    topics: new Set(names),
    previous: keysOf(before[memberId] ?? []),
  }));
  const missing = keysOf(notReady);
  const assigned = simpleAssignor.assign(
    input,
    Object.keys(topics).map((name) => directory.byName(name)!),
    (partition: PartitionKey) => !missing.has(partition),
  );
  return Object.fromEntries([...assigned].map(([id, partitions]) => [id, namesOf(partitions)]));
}

const sharersOf = (assigned: Assigned, name: string): number =>
  Object.values(assigned).filter((names) => names.includes(name)).length;

describe('the simple assignor', () => {
  it('gives all members of a small topic the same partitions', () => {
    const t = ['t'];
    expect(assign({ t: 1 }, { a: t, b: t, c: t })).to.deep.equal({ a: ['t-0'], b: ['t-0'], c: ['t-0'] });
    const two = ['t-0', 't-1'];
    expect(assign({ t: 2 }, { a: t, b: t, c: t })).to.deep.equal({ a: two, b: two, c: two });
  });

  it('gives each member four partitions of a larger topic, and moves few when one leaves', () => {
    const t = ['t'];
    const four = assign({ t: 8 }, { a: t, b: t, c: t, d: t });
    expect(Object.values(four).map(({ length }) => length)).to.deep.equal([4, 4, 4, 4]);
    const three = assign({ t: 8 }, { a: t, b: t, d: t }, four);
    for (const member of ['a', 'b', 'd']) {
      const kept = four[member]!.filter((partition) => three[member]!.includes(partition));
      expect(kept).to.have.length.at.least(3);
    }
  });

  it('assigns only partitions that are ready', () => {
    expect(assign({ t: 2 }, { a: ['t'] }, {}, ['t-1'])).to.deep.equal({ a: ['t-0'] });
    expect(assign({ t: 1 }, { a: ['t'] }, {}, ['t-0'])).to.deep.equal({ a: [] });
  });

  it('is even and complete, and does not change its own result @extended', () => {
    const names = ['p', 'q', 'r'];
    const lists = fc.oneof(
      fc.array(fc.constant(names), { minLength: 1, maxLength: 12 }),
      fc.array(fc.subarray(names, { minLength: 1 }), { minLength: 1, maxLength: 12 }),
    );
    const counts = fc.array(fc.nat(5), { minLength: 3, maxLength: 3 });
    fc.assert(
      fc.property(counts, lists, fc.nat(11), (sizes, subscriptions, leaver) => {
        const used = names.filter((name) => subscriptions.some((list) => list.includes(name)));
        const topics = Object.fromEntries(used.map((name) => [name, sizes[names.indexOf(name)]!]));
        const members = Object.fromEntries(subscriptions.map((list, at) => [`m${at}`, list]));
        const first = assign(topics, members);
        check(topics, members, first);
        expect(assign(topics, members, first)).to.deep.equal(first);
        const rest = Object.fromEntries(Object.entries(members).filter(([id]) => id !== `m${leaver}`));
        const remaining = used.filter((name) => Object.values(rest).some((list) => list.includes(name)));
        const fewer = Object.fromEntries(remaining.map((name) => [name, topics[name]!]));
        if (remaining.length > 0) check(fewer, rest, assign(fewer, rest, first));
      }),
      { numRuns: 300 },
    );
  });
});

function check(topics: Counts, members: Assigned, assigned: Assigned): void {
  const all = Object.entries(topics).flatMap(([name, count]) =>
    Array.from({ length: count }, (_, partition) => `${name}-${partition}`),
  );
  const isSubscribed = (member: string, partition: string): boolean =>
    members[member]!.includes(partition.split('-')[0]!);
  for (const [member, partitions] of Object.entries(assigned)) {
    expect(partitions.every((partition) => isSubscribed(member, partition))).to.equal(true);
    const couldHave = all.some((partition) => isSubscribed(member, partition));
    expect(partitions.length > 0, `${member} has partitions`).to.equal(couldHave);
  }
  const sharers = all.map((partition) => sharersOf(assigned, partition));
  expect(Math.min(1, ...sharers)).to.equal(1);
  if (Object.values(members).some((list) => list.length < 3)) return;
  expect(Math.max(0, ...sharers) - Math.min(Infinity, ...sharers), 'members per partition').to.be.at.most(0);
  const sizes = Object.values(assigned).map(({ length }) => length);
  expect(Math.max(...sizes) - Math.min(...sizes), 'partitions per member').to.be.at.most(1);
  expect(Math.min(...sizes), 'partitions per member').to.be.at.least(Math.min(4, all.length));
}
