import { expect } from 'chai';
import type { PartitionIndex, TopicPartition } from '@tidemark/core';
import {
  cooperativeStickyAssignor,
  rangeAssignor,
  roundRobinAssignor,
  stickyAssignor,
  type AssignedPartitions,
  type Assignor,
  type AssignorMember,
  type InstanceId,
  type MemberId,
  type PartitionCounts,
} from '@tidemark/group';
import fc from 'fast-check';

const topicNames = ['a', 'b', 'c', 'd'];
const counts: fc.Arbitrary<PartitionCounts> = fc
  .uniqueArray(fc.tuple(fc.constantFrom(...topicNames), fc.nat(12)), { selector: ([topic]) => topic })
  .map((entries) => new Map(entries));
const topicPartition = fc.record({
  topic: fc.constantFrom(...topicNames),
  partition: fc.nat(12).map((value) => value as PartitionIndex),
});

/** Members with arbitrary subscriptions and ownership claims, including false ones. */
const anyMembers: fc.Arbitrary<readonly AssignorMember[]> = fc
  .array(
    fc.record({
      topics: fc.subarray([...topicNames, 'missing']),
      isStatic: fc.boolean(),
      ownedPartitions: fc.array(topicPartition, { maxLength: 8 }),
      generation: fc.integer({ min: -1, max: 3 }),
    }),
    { minLength: 1, maxLength: 7 },
  )
  .map((list) =>
    list.map(({ topics, isStatic, ownedPartitions, generation }, at) => ({
      memberId: `m${at}` as MemberId,
      instanceId: isStatic ? (`i${9 - at}` as InstanceId) : undefined,
      topics,
      ownedPartitions,
      generation,
    })),
  );
const equalMembers = anyMembers.map((members) =>
  members.map((member) => ({ ...member, topics: topicNames })),
);

const name = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`;
const sizes = (assigned: AssignedPartitions): number[] => [...assigned.values()].map((list) => list.length);
const spread = (assigned: AssignedPartitions): number =>
  Math.max(...sizes(assigned)) - Math.min(...sizes(assigned));
const namesOf = (assigned: AssignedPartitions): unknown =>
  Object.fromEntries([...assigned].map(([memberId, list]) => [memberId, list.map(name)]));

/** The members as they rejoin for the next generation. */
function after(members: readonly AssignorMember[], assigned: AssignedPartitions): readonly AssignorMember[] {
  return members.map((member) => ({
    ...member,
    ownedPartitions: assigned.get(member.memberId) ?? [],
    generation: 9,
  }));
}

/** Expects each subscribed partition to be assigned exactly once, to a subscriber. */
function expectComplete(
  size: PartitionCounts,
  members: readonly AssignorMember[],
  assigned: AssignedPartitions,
): void {
  const wanted = [...size].flatMap(([topic, count]) =>
    members.some(({ topics }) => topics.includes(topic))
      ? Array.from({ length: count }, (_, partition) => `${topic}-${partition}`)
      : [],
  );
  const given = [...assigned.values()].flat().map(name);
  expect(given.sort()).deep.equals(wanted.sort());
  for (const { memberId, topics } of members) {
    for (const { topic } of assigned.get(memberId)!) expect(topics).includes(topic);
  }
}

const MOST_GENERATIONS = 4;
const complete: readonly Assignor[] = [rangeAssignor, roundRobinAssignor, stickyAssignor];

describe('assignors', () => {
  it('have the same names as in Kafka', () => {
    const names = [...complete, cooperativeStickyAssignor].map((assignor) => assignor.name);
    expect(names).deep.equals(['range', 'roundrobin', 'sticky', 'cooperative-sticky']);
  });

  for (const assignor of complete) {
    it(`${assignor.name} assigns each partition to exactly one subscriber`, () => {
      fc.assert(
        fc.property(counts, anyMembers, (size, members) => {
          expectComplete(size, members, assignor.assign(size, members));
        }),
      );
    });
  }

  for (const assignor of [...complete, cooperativeStickyAssignor]) {
    it(`${assignor.name} does not depend on the order of the members`, () => {
      fc.assert(
        fc.property(counts, anyMembers, (size, members) => {
          const existing = namesOf(assignor.assign(size, members));
          expect(namesOf(assignor.assign(size, [...members].reverse()))).deep.equals(existing);
        }),
      );
    });
  }

  it('range assigns contiguous partitions, as documented by Kafka', () => {
    const members = ['c0', 'c1'].map((id) => member(id, ['t0', 't1']));
    const size = new Map([
      ['t0', 3],
      ['t1', 3],
    ]);
    expect(namesOf(rangeAssignor.assign(size, members))).deep.equals({
      c0: ['t0-0', 't0-1', 't1-0', 't1-1'],
      c1: ['t0-2', 't1-2'],
    });
  });

  it('round robin assigns partitions in turn, as documented by Kafka', () => {
    const size = new Map([
      ['t0', 1],
      ['t1', 2],
      ['t2', 3],
    ]);
    const members = [member('c0', ['t0']), member('c1', ['t0', 't1']), member('c2', ['t0', 't1', 't2'])];
    expect(namesOf(roundRobinAssignor.assign(size, members))).deep.equals({
      c0: ['t0-0'],
      c1: ['t1-0'],
      c2: ['t1-1', 't2-0', 't2-1', 't2-2'],
    });
    // The sticky assignor achieves a better balance here (KIP-54).
    expect(namesOf(stickyAssignor.assign(size, members))).deep.equals({
      c0: ['t0-0'],
      c1: ['t1-0', 't1-1'],
      c2: ['t2-0', 't2-1', 't2-2'],
    });
  });

  it('round robin and sticky are balanced if all members subscribe to the same topics', () => {
    fc.assert(
      fc.property(counts, equalMembers, (size, members) => {
        expect(spread(roundRobinAssignor.assign(size, members))).at.most(1);
        expect(spread(stickyAssignor.assign(size, members))).at.most(1);
      }),
    );
  });

  it('sticky cannot be improved by moving a single partition', () => {
    fc.assert(
      fc.property(counts, anyMembers, (size, members) => {
        const assigned = stickyAssignor.assign(size, members);
        for (const [from, list] of assigned) {
          for (const to of members) {
            if (list.length <= assigned.get(to.memberId)!.length + 1) continue;
            const movable = list.filter(({ topic }) => to.topics.includes(topic)).map(name);
            expect(movable, `${from} to ${to.memberId}`).deep.equals([]);
          }
        }
      }),
    );
  });

  it('sticky keeps the assignment if nothing has changed', () => {
    fc.assert(
      fc.property(counts, anyMembers, (size, members) => {
        const first = stickyAssignor.assign(size, members);
        const again = stickyAssignor.assign(size, after(members, first));
        expect(namesOf(again)).deep.equals(namesOf(first));
      }),
    );
  });

  it('sticky moves partitions only from leaving members and to joining members', () => {
    fc.assert(
      fc.property(counts, equalMembers, (size, members) => {
        const first = stickyAssignor.assign(size, members);
        const stayed = after(members, first).slice(1);
        if (stayed.length > 0) {
          const without = stickyAssignor.assign(size, stayed);
          for (const { memberId } of stayed) {
            expect(without.get(memberId)!.map(name)).includes.members(first.get(memberId)!.map(name));
          }
        }
        const joined = stickyAssignor.assign(size, [...after(members, first), member('new', topicNames)]);
        for (const { memberId } of members) {
          expect(first.get(memberId)!.map(name)).includes.members(joined.get(memberId)!.map(name));
        }
      }),
    );
  });

  it('sticky trusts the newest generation, and no member if two of the same generation claim a partition', () => {
    const size = new Map([['t', 2]]);
    const owned = [place('t', 0), place('t', 1)];
    const old = { ...member('old', ['t']), ownedPartitions: owned, generation: 1 };
    const fresh = { ...member('new', ['t']), ownedPartitions: [place('t', 0)], generation: 2 };
    expect(namesOf(stickyAssignor.assign(size, [old, fresh]))).deep.equals({ old: ['t-1'], new: ['t-0'] });
    const twin = { ...old, generation: 2 };
    const withheld = cooperativeStickyAssignor.assign(size, [twin, fresh]);
    expect([...withheld.values()].flat().map(name)).deep.equals(['t-1']);
  });

  it('cooperative sticky revokes a partition in one generation and reassigns it in the next (rule 14, KIP-429)', () => {
    const size = new Map([['t', 4]]);
    const all = [0, 1, 2, 3].map((partition) => place('t', partition));
    const members = [{ ...member('a', ['t']), ownedPartitions: all, generation: 1 }, member('b', ['t'])];
    const first = cooperativeStickyAssignor.assign(size, members);
    expect(namesOf(first), 'revoked partitions have no owner yet').deep.equals({ a: ['t-0', 't-1'], b: [] });
    const second = cooperativeStickyAssignor.assign(size, after(members, first));
    expect(namesOf(second)).deep.equals({ a: ['t-0', 't-1'], b: ['t-2', 't-3'] });
  });

  it('cooperative sticky never assigns a partition that another member still owns', () => {
    fc.assert(
      fc.property(counts, anyMembers, (size, members) => {
        const first = cooperativeStickyAssignor.assign(size, members);
        const settled = stickyAssignor.assign(size, members);
        for (const [memberId, list] of first) {
          const mine = members.find((each) => each.memberId === memberId)!;
          expect(settled.get(memberId)!.map(name)).includes.members(list.map(name));
          const had = new Set(mine.ownedPartitions.map(name));
          for (const given of list.map(name)) {
            if (had.has(given)) continue;
            const others = members.filter((each) => each.ownedPartitions.map(name).includes(given));
            expect(others, given).deep.equals([]);
          }
        }
      }),
    );
  });

  it('cooperative sticky finishes in the next generation if all members subscribe to the same topics', () => {
    fc.assert(
      fc.property(counts, equalMembers, (size, members) => {
        const first = cooperativeStickyAssignor.assign(size, members);
        const second = cooperativeStickyAssignor.assign(size, after(members, first));
        expectComplete(size, members, second);
        expect(spread(second)).at.most(1);
      }),
    );
  });

  // A revoked partition may go to another member than planned, which can cause further moves.
  it('cooperative sticky finishes within a few generations for any subscriptions', () => {
    fc.assert(
      fc.property(counts, anyMembers, (size, members) => {
        let assigned = cooperativeStickyAssignor.assign(size, members);
        for (let generation = 0; generation < MOST_GENERATIONS; generation++) {
          const next = cooperativeStickyAssignor.assign(size, after(members, assigned));
          if (JSON.stringify(namesOf(next)) === JSON.stringify(namesOf(assigned))) break;
          assigned = next;
        }
        expectComplete(size, members, assigned);
      }),
      { numRuns: Number(process.env['ASSIGNOR_RUNS'] ?? 200) },
    );
  });

  it('sticky balances 10,000 partitions over 1,000 members', () => {
    const members = Array.from({ length: 1_000 }, (_, at) => member(`m${at}`, ['t']));
    const size = new Map([['t', 10_000]]);
    const first = stickyAssignor.assign(size, members.slice(1));
    const joined = stickyAssignor.assign(size, [...after(members.slice(1), first), members[0]!]);
    expect(spread(joined)).equals(0);
  });
});

function member(memberId: string, topics: readonly string[]): AssignorMember {
  return {
    memberId: memberId as MemberId,
    instanceId: undefined,
    topics,
    ownedPartitions: [],
    generation: -1,
  };
}

function place(topic: string, partition: number): TopicPartition {
  return { topic, partition: partition as PartitionIndex };
}
