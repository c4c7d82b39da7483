import { expect } from 'chai';
import { applyRecords, MetadataImage, type MetadataRecord } from '@tidemark/controller';
import { topicIdFromBytes } from '@tidemark/core';
import { ANONYMOUS_CALLER } from '../src/access/caller.ts';
import type { NodeContext } from '../src/node-context.ts';
import { topicMetadata, topicsWithNewMetadata } from '../src/requests/cluster/topic-metadata.ts';
import {
  AllTopics,
  MAX_OUTDATED_NAMES,
  NamedTopics,
  type WatchedTopics,
} from '../src/requests/cluster/watched-topics.ts';

const idOf = (number: number) => topicIdFromBytes(new Uint8Array(16).fill(number));

/** The records that create the topic `t<number>`, with one partition on one broker. */
const create = (number: number, leader = 1): object[] => [
  { type: 'topic', topicId: idOf(number), name: `t${number}` },
  {
    type: 'partition',
    topicId: idOf(number),
    partition: 0,
    replicas: [leader],
    isr: [leader],
    leader,
    leaderEpoch: 0,
    partitionEpoch: 0,
  },
];
const register = (brokerId: number): object[] => [
  {
    type: 'registerBroker',
    brokerId,
    brokerEpoch: 1,
    incarnationId: 'a',
    endpoints: [],
    rack: '',
    fenced: true,
  },
  setFenced(brokerId, false),
];
const setFenced = (brokerId: number, fenced: boolean) => ({
  type: 'brokerChange',
  brokerId,
  brokerEpoch: 1,
  fenced,
});

/** A watch of a cluster with the topic `t1` on broker 1, and `t2` on broker 2. */
class Watch {
  readonly hidden = new Set<string>();
  readonly #topics: WatchedTopics;
  image = MetadataImage.empty();

  constructor(topics: WatchedTopics) {
    this.#topics = topics;
    this.apply(...register(1), ...register(2), ...create(1), ...create(2, 2));
  }

  apply(...records: object[]): this {
    const previous = this.image;
    this.image = applyRecords(previous, records as MetadataRecord[], previous.offset + 1);
    this.#topics.topicsChanged(topicsWithNewMetadata(this.image, previous));
    return this;
  }

  /** Returns the names of the topics to send. A topic with an error has a question mark. */
  take(): string[] {
    const allows = (...[, , , name]: string[]): boolean => !this.hidden.has(name!);
    const metrics = { security: { rejectedCall: () => undefined } };
    const context = { metadata: this, metrics, authorizer: { restricts: () => true, allows } };
    const { topics, onlyChanges } = this.#topics.take(context as unknown as NodeContext, ANONYMOUS_CALLER);
    return [
      ...(onlyChanges ? [] : ['all:']),
      ...topics.map(({ name, error }) => `${name}${error ? '?' : ''}`),
    ];
  }
}

describe('the metadata of a topic', () => {
  it('is computed once, until a broker is fenced', () => {
    const watch = new Watch(new AllTopics());
    const metadata = () => topicMetadata(watch.image, watch.image.topicByName('t1')!);
    const first = metadata();
    watch.apply(...create(3));
    expect(metadata()).to.equal(first);
    watch.apply(setFenced(1, true));
    expect([first, metadata()].map(({ partitions }) => partitions![0]!.offlineReplicas)).to.deep.equal([
      [],
      [1],
    ]);
  });
});

describe('a watch of all topics', () => {
  it('sends the topics that change, unless the client may not describe them', () => {
    const watch = new Watch(new AllTopics());
    watch.hidden.add('t4');
    expect(watch.take()).to.deep.equal(['all:', 't1', 't2']);
    expect(watch.apply(...create(3), ...create(4)).take()).to.deep.equal(['t3']);
    const removals = [3, 4].map((number) => ({ type: 'removeTopic', topicId: idOf(number) }));
    expect(watch.apply(...removals).take()).to.deep.equal(['t3?']);
    expect(watch.apply(setFenced(2, true)).take()).to.deep.equal(['t2']);
  });

  it('sends all topics after a change of permissions, or after more changes than it remembers', () => {
    const topics = new AllTopics();
    const watch = new Watch(topics);
    watch.take();
    watch.hidden.add('t1');
    topics.permissionsChanged();
    expect(watch.take()).to.deep.equal(['all:', 't2']);
    for (let count = 0; count <= MAX_OUTDATED_NAMES; count++) watch.apply(...create(3 + count));
    expect(watch.take()).to.include.members(['all:', 't2', 't3']);
  });
});

describe('a watch of named topics', () => {
  it('sends a topic when the client would see a difference', () => {
    const topics = new NamedTopics();
    topics.add(['t1', 't2', 't3'].map((name) => ({ name, topicId: '' })));
    const watch = new Watch(topics);
    expect(watch.take()).to.deep.equal(['t1', 't2', 't3?']);
    watch.apply(...create(4), { type: 'topicConfig', topicId: idOf(1), name: 'retention.ms', value: '1' });
    expect(topics.hasOutdated).to.equal(false);
    expect(watch.apply(...create(3), ...create(5), ...create(6)).take()).to.deep.equal(['t3']);
    watch.hidden.add('t2');
    topics.permissionsChanged();
    expect(watch.take()).to.deep.equal(['t2?']);
    expect(watch.apply(setFenced(1, true), setFenced(2, true)).take()).to.deep.equal(['t1', 't3']);
  });
});
