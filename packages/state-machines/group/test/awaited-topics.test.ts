// A classic group reads a topic from its start if the topic is created after the group has subscribed,
// whichever member leads the group.
import { expect } from 'chai';
import type { PartitionIndex } from '@tidemark/core';
import { ClassicMember } from './consumer/classic-member.ts';
import { ConsumerScenario, groupId } from './consumer/consumer-scenario.ts';
import { topicIdOf } from './consumer/topics.ts';

const settings = { initialRebalanceDelayMs: 0, minSessionTimeoutMs: 1 };
const orders = { orders: { partitions: 2 } };

function groupWith(topics: Partial<typeof orders>, owned: number[], assigned: number[]): ConsumerScenario {
  const scenario = new ConsumerScenario(topics, settings);
  const member = new ClassicMember(scenario, 'a');
  expect(member.sync(member.join(...owned), [['a', assigned]])).to.deep.equal(assigned);
  return scenario;
}

function startsAtBeginning({ coordinator }: ConsumerScenario): boolean {
  const topicPartition = { topic: 'orders', partition: 1 as PartitionIndex, topicId: topicIdOf('orders') };
  const fetched = coordinator.shard.fetchOffsets(groupId, [topicPartition]);
  if (!fetched.ok) throw new Error(fetched.message);
  return fetched.offsets[0]!.isRecreated;
}

describe('a classic group that subscribes to a missing topic', () => {
  it('reads it from its start', () => {
    const scenario = groupWith({}, [], []);
    expect(startsAtBeginning(scenario)).to.equal(false);
    scenario.setTopics(orders, ['orders']);
    expect(startsAtBeginning(scenario)).to.equal(true);
  });

  it('does so if the first write of the coordinator fails', () => {
    const scenario = groupWith({}, [], []);
    scenario.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    scenario.setTopics(orders, ['orders']);
    expect(startsAtBeginning(scenario)).to.equal(false);
    scenario.advance(1);
    expect(startsAtBeginning(scenario)).to.equal(true);
  });

  it('does so if the write is lost with its coordinator', () => {
    const scenario = groupWith({}, [], []);
    scenario.coordinator.commitsAtOnce = false;
    scenario.setTopics(orders, ['orders']);
    scenario.failOver();
    expect(startsAtBeginning(scenario)).to.equal(true);
  });
});

describe('a classic group keeps its auto.offset.reset', () => {
  it('if its leader has seen the topic before its coordinator', () => {
    const scenario = groupWith({}, [], [0, 1]);
    scenario.setTopics(orders, ['orders']);
    expect(startsAtBeginning(scenario)).to.equal(false);
  });

  it('if the coordinator changes while all partitions move to other members', () => {
    const scenario = groupWith(orders, [0, 1], []);
    scenario.failOver();
    expect(startsAtBeginning(scenario)).to.equal(false);
  });

  it('if another topic is created while its leader assigns nothing', () => {
    const scenario = groupWith(orders, [], []);
    scenario.setTopics({ ...orders, payments: { partitions: 1 } }, ['payments']);
    expect(startsAtBeginning(scenario)).to.equal(false);
  });
});
