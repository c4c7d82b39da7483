// A group that has read a deleted topic reads the next topic with the same name from its start, even if
// another coordinator has taken over.
import { expect } from 'chai';
import { topicIdFromBytes, type PartitionIndex, type RequestId, type TopicId } from '@tidemark/core';
import {
  encodeGroupRecord,
  NO_GENERATION,
  NO_MEMBER_ID,
  type CommitOffsetsRequest,
  type Generation,
  type GroupId,
  type GroupRecord,
} from '@tidemark/group';
import { ConsumerScenario } from './consumer/consumer-scenario.ts';
import { Coordinator, timeAt } from './coordinator.ts';

const groupId = 'g' as GroupId;
const requestId = 1 as RequestId;
const [first, second, third] = [1, 2, 3].map((id) => topicIdFromBytes(new Uint8Array(16).fill(id))) as [
  TopicId,
  TopicId,
  TopicId,
];

/** The group has had members, but has none now. */
const memberRecord: GroupRecord = {
  type: 'group',
  groupId,
  value: {
    protocolType: 'consumer',
    generation: 4 as Generation,
    protocol: undefined,
    leader: undefined,
    stateTimestampMs: 0,
    members: [],
  },
};

describe('a group whose topic is deleted', () => {
  let coordinator: Coordinator;
  beforeEach(() => start([encodeGroupRecord(memberRecord)]));

  function start(log: Coordinator['log']): void {
    coordinator = new Coordinator({ reply: () => undefined }, 0, {}, log);
  }

  function commit(topicId: TopicId, offsets: Record<number, number>, rest: object = {}): void {
    const request: CommitOffsetsRequest = {
      type: 'commitOffsets',
      requestId,
      groupId,
      generation: NO_GENERATION,
      memberId: NO_MEMBER_ID,
      instanceId: undefined,
      offsets: Object.entries(offsets).map(([partition, offset]) => ({
        topic: 't',
        partition: Number(partition) as PartitionIndex,
        topicId,
        offset,
        leaderEpoch: -1,
        metadata: '',
      })),
      ...rest,
    };
    coordinator.handle(request, 0);
  }

  function remove(id: TopicId, maxRecords?: number): void {
    for (let count = -1; count !== coordinator.log.length;) {
      count = coordinator.log.length;
      coordinator.take(coordinator.shard.topicDeleted({ name: 't', id }, timeAt(0), maxRecords), 0);
    }
  }

  /** Whether the group reads these partitions of the topic from their start if they have no offset. */
  function isRecreated(topicId: TopicId): boolean {
    const partitions = [0, 7].map((partition) => ({
      topic: 't',
      topicId,
      partition: partition as PartitionIndex,
    }));
    const fetched = coordinator.shard.fetchOffsets(groupId, partitions);
    if (!fetched.ok) throw new Error(fetched.message);
    const [one, other] = fetched.offsets;
    expect(one!.isRecreated).to.equal(other!.isRecreated);
    return one!.isRecreated;
  }

  const stored = (): string[] => {
    const fetched = coordinator.shard.fetchOffsets(groupId, undefined);
    if (!fetched.ok) throw new Error(fetched.message);
    return fetched.offsets.map(({ partition, committed }) => `${partition}: ${committed!.offset}`).sort();
  };

  it('reads the next topic with this name from its start, and the one after it', () => {
    commit(first, { 0: 10, 1: 11, 2: 12 });
    expect(isRecreated(first), 'the first topic').to.equal(false);
    remove(first);
    expect(stored(), 'one offset is enough to remember the topic').to.deep.equal(['0: 10']);
    expect(isRecreated(second)).to.equal(true);
    commit(second, { 0: 1 });
    expect(isRecreated(second), 'partitions without an offset').to.equal(true);
    start(coordinator.log);
    expect(isRecreated(second), 'after a change of coordinator').to.equal(true);
    remove(second);
    expect(isRecreated(third)).to.equal(true);
  });

  it('does so even if it had no offset in partition 0', () => {
    commit(first, { 3: 13, 4: 14 });
    remove(first, 1);
    expect(isRecreated(second)).to.equal(true);
    expect(stored()).to.have.length(1);
  });

  it('does so even if it has committed an offset in the new topic before those of the old one are removed', () => {
    commit(first, { 3: 13 });
    commit(second, { 0: 1 });
    remove(first);
    expect(isRecreated(second)).to.equal(true);
    expect(stored()).to.deep.equal(['0: 1']);
  });

  it('forgets this when the offset of partition 0 is deleted', () => {
    commit(first, { 0: 10 });
    remove(first);
    const partitions = [{ topic: 't', partition: 0 as PartitionIndex, topicId: second }];
    coordinator.handle({ type: 'deleteOffsets', requestId, groupId, partitions }, 0);
    expect(isRecreated(second)).to.equal(false);
  });

  it('loses all offsets of the topic if it never had members', () => {
    start([]);
    commit(first, { 0: 10, 1: 11 });
    remove(first);
    expect(stored()).to.deep.equal([]);
  });
});

describe('a group with the consumer protocol whose topic is deleted', () => {
  it('reads the next topic with this name from its start', () => {
    const scenario = new ConsumerScenario({ orders: { partitions: 1 } });
    scenario.beat('a', 0);
    const topicPartition = { topic: 'orders', partition: 0 as PartitionIndex };
    scenario.send({
      type: 'commitOffsets',
      memberId: 'a',
      instanceId: undefined,
      generation: 2,
      offsets: [{ ...topicPartition, topicId: first, offset: 10, leaderEpoch: -1, metadata: '' }],
    });
    const { shard } = scenario.coordinator;
    scenario.coordinator.take(shard.topicDeleted({ name: 'orders', id: first }, timeAt(0)), 0);
    const fetched = shard.fetchOffsets(groupId, [{ ...topicPartition, topicId: second }]);
    expect(fetched.ok && fetched.offsets[0]!.isRecreated).to.equal(true);
  });
});
