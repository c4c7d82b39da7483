import { expect } from 'chai';
import { imageEntries, imageFromEntries, type MetadataImage } from '@tidemark/controller';
import { isTopicId, type BrokerId, type TopicId, type TopicName } from '@tidemark/core';
import { newTopic, TestCluster, uuid } from './cluster.ts';

const configs = (record: Record<string, string>) => new Map(Object.entries(record));

describe('creating topics', () => {
  it('uses the cluster defaults: one partition, three replicas', () => {
    const cluster = TestCluster.withBrokers(3);
    const [orders] = cluster.create({ name: 'orders' });
    expect(orders).to.deep.include({ ok: true, name: 'orders', partitionCount: 1, replicationFactor: 3 });
    const topic = cluster.image.topicByName('orders')!;
    expect(isTopicId(topic.id)).to.equal(true);
    const { replicas, isr, leader, leaderEpoch, partitionEpoch } = topic.partitions[0]!;
    expect([...replicas].sort()).to.deep.equal([1, 2, 3]);
    expect(isr).to.deep.equal(replicas);
    expect([leader, leaderEpoch, partitionEpoch]).to.deep.equal([replicas[0], 0, 0]);
  });

  it('creates fewer replicas on a small cluster, unless the replication factor is set explicitly', () => {
    expect(TestCluster.withBrokers(2).create({ name: 'a' })[0]).to.include({ replicationFactor: 2 });
    const requested = TestCluster.withBrokers(2, { file: 'default.replication.factor=3' });
    expect(requested.createErrors({ name: 'a' })).to.deep.equal(['INVALID_REPLICATION_FACTOR']);
    expect(requested.createErrors({ name: 'a', replicationFactor: 3 })).to.deep.equal([
      'INVALID_REPLICATION_FACTOR',
    ]);
    expect(requested.createErrors({ name: 'a', replicationFactor: 2 })).to.deep.equal(['ok']);
  });

  it('returns a result for each topic in request order', () => {
    const cluster = TestCluster.withBrokers(3, { file: 'num.partitions=2' });
    cluster.create({ name: 'taken' });
    const errors = cluster.createErrors(
      { name: 'good' },
      { name: 'taken' },
      { name: 'bad name' },
      { name: '..' },
      { name: '__cluster_metadata' },
      { name: 'twice' },
      { name: 'twice' },
      { name: 'negative', partitionCount: -1 },
      { name: 'fraction', partitionCount: 1.5 },
      { name: 'factor', replicationFactor: -1 },
      { name: 'config', configs: configs({ 'retention.ms': '-7' }) },
      { name: 'also-good', partitionCount: 5 },
    );
    expect(errors).to.deep.equal([
      'ok',
      'TOPIC_ALREADY_EXISTS',
      'INVALID_TOPIC_EXCEPTION',
      'INVALID_TOPIC_EXCEPTION',
      'INVALID_TOPIC_EXCEPTION',
      'INVALID_REQUEST',
      'INVALID_REQUEST',
      'INVALID_PARTITIONS',
      'INVALID_PARTITIONS',
      'INVALID_REPLICATION_FACTOR',
      'INVALID_CONFIG',
      'ok',
    ]);
    expect([...cluster.image.topics()].map(({ name }) => name).sort()).to.deep.equal([
      'also-good',
      'good',
      'taken',
    ]);
    expect(cluster.image.partitionCount).to.equal(2 + 2 + 5);
  });

  it('rejects names whose metric names collide with another topic', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a.b' });
    expect(cluster.createErrors({ name: 'a_b' }, { name: 'x_y.z' }, { name: 'x.y_z' })).to.deep.equal([
      'INVALID_TOPIC_EXCEPTION',
      'ok',
      'INVALID_TOPIC_EXCEPTION',
    ]);
    const [result] = cluster.create({ name: 'a_b' });
    expect(result).to.have.property('message').that.contains('conflicts with topic a.b');
  });

  it('stores valid configs and rejects invalid ones with a reason', () => {
    const cluster = TestCluster.withBrokers(3);
    cluster.create({ name: 'a', configs: configs({ 'retention.ms': ' 1000 ', 'flush.policy': 'os' }) });
    expect([...cluster.image.topicConfigs('a')]).to.deep.equal([
      ['retention.ms', '1000'],
      ['flush.policy', 'os'],
    ]);
    const [shredded] = cluster.create({ name: 'b', configs: configs({ 'cleanup.policy': 'shred' }) });
    expect(shredded).to.have.property('message').that.contains('cleanup.policy');
    const strict = configs({ 'min.insync.replicas': '3' });
    // The number of replicas limits the minimum.
    expect(cluster.createErrors({ name: 'c', configs: strict, replicationFactor: 2 })).to.deep.equal(['ok']);
  });

  it('returns the same result with validateOnly, but no topic id, and writes no record', () => {
    const cluster = TestCluster.withBrokers(3);
    const topics = [
      newTopic({ name: 'a', partitionCount: 4 }),
      newTopic({ name: 'a.b' }),
      newTopic({ name: 'a_b' }),
    ];
    const { topics: results } = cluster.must({ type: 'createTopics', topics, validateOnly: true });
    expect(results[0]).to.deep.equal({
      ok: true,
      name: 'a',
      topicId: undefined,
      partitionCount: 4,
      replicationFactor: 3,
    });
    expect(results.map((result) => result.ok)).to.deep.equal([true, true, false]);
    expect(cluster.records).to.deep.equal([]);
  });

  it('enforces the limit of partitions per request', () => {
    const cluster = TestCluster.withBrokers(1);
    expect(
      cluster.createErrors(
        { name: 'a', partitionCount: 9_996 },
        { name: 'b', partitionCount: 5 },
        { name: 'c', partitionCount: 4 },
        { name: 'd', partitionCount: 2 ** 31 - 1 },
      ),
    ).to.deep.equal(['ok', 'POLICY_VIOLATION', 'ok', 'POLICY_VIOLATION']);
    expect(cluster.createErrors({ name: 'e', partitionCount: 5 })).to.deep.equal(['ok']);
  });

  it('does not count rejected topics towards the limits', () => {
    const cluster = TestCluster.withBrokers(1);
    const bad = configs({ 'retention.ms': 'soon' });
    expect(
      cluster.createErrors(
        { name: 'a', partitionCount: 9_999, configs: bad },
        { name: 'b', partitionCount: 9 },
      ),
    ).to.deep.equal(['INVALID_CONFIG', 'ok']);
  });

  it('recognizes a repeated request by its topic id', () => {
    const cluster = TestCluster.withBrokers(3);
    const topicId = uuid(7) as TopicId;
    const first = cluster.create({ name: 'once', topicId, partitionCount: 2 })[0]!;
    expect(first).to.deep.include({ ok: true, topicId, partitionCount: 2 });
    expect(cluster.create({ name: 'once', topicId, partitionCount: 2 })[0]).to.deep.equal(first);
    expect(cluster.records).to.have.length(0);
    // A repeated request is recognized only by its topic id, and an id that is in use is not assigned again.
    expect(cluster.create({ name: 'once' })[0]).to.include({ error: 'TOPIC_ALREADY_EXISTS' });
    const [other, twin] = cluster.create({ name: 'other', topicId }, { name: 'twin', topicId });
    expect(
      new Set([topicId, ...[other, twin].map((each) => each?.ok === true && each.topicId)]),
    ).to.have.length(3);
  });

  it('uses a valid manual assignment and rejects an invalid one', () => {
    const cluster = TestCluster.withBrokers(3);
    cluster.fence(3);
    const create = (name: string, ...assignments: readonly (readonly [number, readonly number[]])[]) =>
      cluster.create({
        name,
        assignments: assignments.map(([partition, replicas]) => ({ partition, replicas })),
      })[0]!;
    expect(create('good', [1, [3, 2]], [0, [1, 3]])).to.include({ partitionCount: 2, replicationFactor: 2 });
    expect(cluster.partition('good', 0)).to.deep.include({ replicas: [1, 3], isr: [1], leader: 1 });
    expect(cluster.partition('good', 1)).to.deep.include({ replicas: [3, 2], isr: [2], leader: 2 });
    const bad = [
      create('x', [1, [1]]),
      create('x', [0, [1]], [0, [2]]),
      create('x', [0, [1]], [2, [2]]),
      create('x', [0, []]),
      create('x', [0, [1, 2]], [1, [1]]),
      create('x', [0, [1, 1]]),
      create('x', [0, [9]]),
      create('x', [0, [3]]),
    ];
    for (const result of bad) expect(result).to.have.property('error', 'INVALID_REPLICA_ASSIGNMENT');
    const both = { name: 'x', partitionCount: 1, assignments: [{ partition: 0, replicas: [1] }] };
    expect(cluster.createErrors(both)).to.deep.equal(['INVALID_REQUEST']);
  });

  it('fails while no broker is active', () => {
    expect(TestCluster.withBrokers(0).createErrors({ name: 'a' })).to.deep.equal([
      'INVALID_REPLICATION_FACTOR',
    ]);
    const cluster = TestCluster.withBrokers(1);
    cluster.fence(1);
    expect(cluster.createErrors({ name: 'a' })).to.deep.equal(['INVALID_REPLICATION_FACTOR']);
  });
});

describe('deleting topics', () => {
  it('accepts a name, an id, or both if they match', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a' }, { name: 'b' }, { name: 'c' });
    const id = (name: string) => cluster.image.topicByName(name)!.id;
    const [a, b, c] = [id('a'), id('b'), id('c')];
    const { topics } = cluster.must({
      type: 'deleteTopics',
      topics: [
        { name: 'a' },
        { topicId: b },
        { name: 'wrong', topicId: c },
        { name: 'none' },
        { topicId: uuid(99) as TopicId },
        {},
      ],
    });
    expect(topics.map((result) => (result.ok ? [result.name, result.topicId] : result.error))).to.deep.equal([
      ['a', a],
      ['b', b],
      'INCONSISTENT_TOPIC_ID',
      'UNKNOWN_TOPIC_OR_PARTITION',
      'UNKNOWN_TOPIC_ID',
      'INVALID_REQUEST',
    ]);
    expect([...cluster.image.topics()].map(({ name }) => name)).to.deep.equal(['c']);
  });

  describe('to which producers may have written', () => {
    const allocate = (cluster: TestCluster): void => {
      const brokerEpoch = cluster.image.broker(1)!.epoch;
      cluster.must({ type: 'allocateProducerIds', brokerId: 1 as BrokerId, brokerEpoch });
    };
    const createAndDelete = (cluster: TestCluster, ...names: string[]): void => {
      const topics = names.map((name) => ({ name }));
      cluster.create(...topics);
      cluster.must({ type: 'deleteTopics', topics });
    };
    const remembered = ({ image }: Pick<TestCluster, 'image'>, name: string): number | undefined =>
      image.deletedTopic(name as TopicName)?.nextProducerId;

    it('remembers the producers of the last deletion, also in the stored image', () => {
      const cluster = TestCluster.withBrokers(1);
      for (const nextProducerId of [1_000, 2_000]) {
        allocate(cluster);
        createAndDelete(cluster, 'a');
        expect(remembered(cluster, 'a')).to.equal(nextProducerId);
      }
      cluster.create({ name: 'a' }, { name: 'b' });
      expect([remembered(cluster, 'a'), remembered(cluster, 'b')]).to.deep.equal([2_000, undefined]);
      const image = imageFromEntries(imageEntries(cluster.image)) as MetadataImage;
      expect(remembered({ image }, 'a')).to.equal(2_000);
    });

    it('forgets the oldest deletions beyond 10,000 @extended', () => {
      const cluster = TestCluster.withBrokers(1);
      allocate(cluster);
      for (const name of ['a', 'b', 'a']) createAndDelete(cluster, name);
      createAndDelete(cluster, ...Array.from({ length: 9_999 }, (_, index) => `t${index}`));
      expect(['a', 'b', 't0'].map((name) => remembered(cluster, name))).to.deep.equal([
        1_000,
        undefined,
        1_000,
      ]);
    });
  });

  it('rejects a topic that is listed by name and by id', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a' });
    const topicId = cluster.image.topicByName('a')!.id;
    const { topics } = cluster.must({ type: 'deleteTopics', topics: [{ name: 'a' }, { topicId }] });
    expect(topics.map((result) => result.ok || result.error)).to.deep.equal([
      'INVALID_REQUEST',
      'INVALID_REQUEST',
    ]);
    expect(cluster.image.topicCount).to.equal(1);
  });

  it('frees the name; a new topic with this name has another id and no configs', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a.b', configs: configs({ 'retention.ms': '1' }) });
    const { id } = cluster.image.topicByName('a.b')!;
    cluster.must({ type: 'deleteTopics', topics: [{ name: 'a.b' }] });
    expect(cluster.createErrors({ name: 'a_b' }), 'no collision after the deletion').to.deep.equal(['ok']);
    cluster.must({ type: 'deleteTopics', topics: [{ name: 'a_b' }] });
    cluster.create({ name: 'a.b' });
    expect(cluster.image.topicByName('a.b')!.id).not.to.equal(id);
    expect(cluster.image.topicConfigs('a.b').size).to.equal(0);
  });
});

describe('adding partitions', () => {
  const add = (
    cluster: TestCluster,
    name: string,
    totalCount: number,
    replicas: readonly (readonly number[])[] = [],
  ) => {
    const first = cluster.image.topicByName(name)?.partitions.length ?? 0;
    const assignments = replicas.map((ids, i) => ({ partition: first + i, replicas: ids }));
    const topics = [{ name, totalCount, assignments }];
    const [result] = cluster.must({ type: 'createPartitions', topics, validateOnly: false }).topics;
    return result!.ok ? 'ok' : result!.error;
  };

  it('keeps existing partitions and their replication factor', () => {
    const cluster = TestCluster.withBrokers(3);
    cluster.create({ name: 'a', partitionCount: 2, replicationFactor: 2 });
    const before = cluster.image.topicByName('a')!.partitions;
    expect(add(cluster, 'a', 5)).to.equal('ok');
    const after = cluster.image.topicByName('a')!.partitions;
    expect(after.slice(0, 2)).to.deep.equal(before);
    expect(after.map(({ partition }) => partition)).to.deep.equal([0, 1, 2, 3, 4]);
    for (const { replicas } of after) expect(replicas).to.have.length(2);
  });

  it('rejects fewer partitions, too many partitions, unknown topics and invalid assignments', () => {
    const cluster = TestCluster.withBrokers(2);
    cluster.create({ name: 'a', partitionCount: 3 });
    expect(add(cluster, 'a', 3)).to.equal('INVALID_PARTITIONS');
    expect(add(cluster, 'a', 2)).to.equal('INVALID_PARTITIONS');
    expect(add(cluster, 'a', 10_004)).to.equal('POLICY_VIOLATION');
    expect(add(cluster, 'none', 4)).to.equal('UNKNOWN_TOPIC_OR_PARTITION');
    expect(add(cluster, 'a', 5, [[1, 2]])).to.equal('INVALID_REPLICA_ASSIGNMENT');
    expect(add(cluster, 'a', 4, [[1]])).to.equal('INVALID_REPLICA_ASSIGNMENT');
    expect(add(cluster, 'a', 4, [[2, 1]])).to.equal('ok');
    expect(cluster.partition('a', 3).replicas).to.deep.equal([2, 1]);
  });

  it('writes no record with validateOnly', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a' });
    const topics = [{ name: 'a', totalCount: 4, assignments: [] }];
    expect(cluster.must({ type: 'createPartitions', topics, validateOnly: true }).topics[0]!.ok).to.equal(
      true,
    );
    expect(cluster.records).to.deep.equal([]);
  });
});

describe('the partitions of a new topic', () => {
  it('are spread over 6 brokers in 3 racks, with one replica per rack', () => {
    const cluster = TestCluster.withBrokers(6, { rackOf: (id) => `rack-${id % 3}` });
    cluster.create({ name: 'a', partitionCount: 12 });
    const leaders = new Map<BrokerId | -1, number>();
    for (const { replicas, leader } of cluster.image.topicByName('a')!.partitions) {
      expect(new Set(replicas.map((id) => id % 3)).size).to.equal(3);
      leaders.set(leader, (leaders.get(leader) ?? 0) + 1);
    }
    expect([...leaders.values()]).to.deep.equal([2, 2, 2, 2, 2, 2]);
  });
});
