// A classic group reads a topic from its start if the topic is created after the group has subscribed, whichever member leads the group.
import type { PartitionIndex } from '@tidemark/core';
import { expect } from 'chai';
import { ClassicMember } from './consumer/classic-member.ts';
import { ConsumerStory, groupId } from './consumer/consumer-story.ts';
import { topicIdOf } from './consumer/topics.ts';

const settings = { initialRebalanceDelayMs: 0, minSessionTimeoutMs: 1 };
const orders = { orders: { partitions: 2 } };

function groupWith(topics: Partial<typeof orders>, owned: number[], assigned: number[]): ConsumerStory {
  const story = new ConsumerStory(topics, settings);
  const member = new ClassicMember(story, 'a');
  expect(member.sync(member.join(...owned), [['a', assigned]])).to.deep.equal(assigned);
  return story;
}

function startsAtBeginning({ coordinator }: ConsumerStory): boolean {
  const place = { topic: 'orders', partition: 1 as PartitionIndex, topicId: topicIdOf('orders') };
  const fetched = coordinator.shard.fetchOffsets(groupId, [place]);
  if (!fetched.ok) throw new Error(fetched.message);
  return fetched.offsets[0]!.isRecreated;
}

describe('a classic group that subscribes to a missing topic', () => {
  it('reads it from its start', () => {
    const story = groupWith({}, [], []);
    expect(startsAtBeginning(story)).to.equal(false);
    story.setTopics(orders, ['orders']);
    expect(startsAtBeginning(story)).to.equal(true);
  });

  it('does so if the first write of the coordinator fails', () => {
    const story = groupWith({}, [], []);
    story.coordinator.nextFailure = 'NOT_ENOUGH_REPLICAS';
    story.setTopics(orders, ['orders']);
    expect(startsAtBeginning(story)).to.equal(false);
    story.advance(1);
    expect(startsAtBeginning(story)).to.equal(true);
  });

  it('does so if the write is lost with its coordinator', () => {
    const story = groupWith({}, [], []);
    story.coordinator.commitsAtOnce = false;
    story.setTopics(orders, ['orders']);
    story.failOver();
    expect(startsAtBeginning(story)).to.equal(true);
  });
});

describe('a classic group keeps its auto.offset.reset', () => {
  it('if its leader has seen the topic before its coordinator', () => {
    const story = groupWith({}, [], [0, 1]);
    story.setTopics(orders, ['orders']);
    expect(startsAtBeginning(story)).to.equal(false);
  });

  it('if the coordinator changes while all partitions move to other members', () => {
    const story = groupWith(orders, [0, 1], []);
    story.failOver();
    expect(startsAtBeginning(story)).to.equal(false);
  });

  it('if another topic is created while its leader assigns nothing', () => {
    const story = groupWith(orders, [], []);
    story.setTopics({ ...orders, payments: { partitions: 1 } }, ['payments']);
    expect(startsAtBeginning(story)).to.equal(false);
  });
});
