import { expect } from 'chai';
import { queueOptionChanges } from '@tidemark/config';
import {
  imageDigest,
  imageEntries,
  imageFromEntries,
  type ConfigChange,
  type ControllerCommand,
} from '@tidemark/controller';
import { isFailure } from '@tidemark/core';
import { TestCluster } from './cluster.ts';

type Declaration = Extract<ControllerCommand, { readonly type: 'declareQueue' }>;

const rate = (max: number, perMs = 1_000) => queueOptionChanges({ rateLimit: { max, perMs } });

/** The error and message of a command or of its only item, or `ok`. */
function outcome(result: object): string {
  const { response = {} } = result as { readonly response?: { topics?: object[]; resources?: object[] } };
  const found = response.topics?.[0] ?? response.resources?.[0] ?? result;
  return isFailure(found) ? `${found.error}: ${found.message}` : 'ok';
}

describe('queues', () => {
  let cluster: TestCluster;

  beforeEach(() => {
    cluster = TestCluster.withBrokers(3);
  });

  const declare = (fields: Partial<Declaration> = {}): string =>
    outcome(
      cluster.run({
        type: 'declareQueue',
        name: 'mails',
        partitionCount: 0,
        replicationFactor: 0,
        changes: [],
        ageMs: 0,
        createOnly: false,
        adopt: true,
        mayCreate: true,
        alterableTopics: ['mails', 'mails-dead', 'mails-job-events', 'orders'],
        validateOnly: false,
        ...fields,
      }),
    );
  const alter = (changes: readonly ConfigChange[]): string =>
    outcome(cluster.run({ type: 'alterQueue', name: 'mails', changes, validateOnly: false }));
  const remove = (id = cluster.image.queue('mails')!.id): string =>
    outcome(cluster.run({ type: 'deleteQueue', name: 'mails', id }));
  const createTopic = (name: string, configs: Record<string, string> = {}): string => {
    const topic = { name, partitionCount: 2, replicationFactor: 2, assignments: [] };
    const topics = [{ ...topic, configs: new Map(Object.entries(configs)) }];
    return outcome(cluster.run({ type: 'createTopics', topics, validateOnly: false }));
  };
  const configure = (type: 'group' | 'topic', name: string, setting: string, value?: string): string => {
    const resources = [{ resource: { type, name }, changes: [{ name: setting, value }] }];
    const owner = { principal: 'User:ann', host: '::1', clientId: '' };
    return outcome(cluster.run({ type: 'alterConfigs', resources, validateOnly: false, owner }));
  };
  const widen = (name: string): string => {
    const topics = [{ name, totalCount: 4, assignments: [] }];
    return outcome(cluster.run({ type: 'createPartitions', topics, validateOnly: false }));
  };
  const bind = (topic: string): string =>
    outcome(
      cluster.run({
        type: 'addBindings',
        topicId: cluster.image.topicByName(topic)!.id,
        groupId: 'mails',
        requestId: 'one',
        bindings: [{ type: 'fanout', expression: '' }],
        from: { leaderEpochs: [0], offsets: [0] },
        isReading: false,
      }),
    );
  const topicNames = () => [...cluster.image.topics()].map(({ name }) => name).sort();
  const setting = (name: string) => cluster.image.groupConfigs('mails').get(name);
  const limit = () => `${setting('share.rate.limit.max')}/${setting('share.rate.limit.window.ms')}`;

  describe('with tiered storage', () => {
    const TIER = 'remote.storage.enable';
    const tiered = () =>
      topicNames().filter(
        (name) => cluster.image.remoteTopic(cluster.image.topicByName(name)!.id) !== undefined,
      );
    const switchOff = (name: string): string => {
      configure('topic', name, 'remote.log.delete.on.disable', 'true');
      return configure('topic', name, TIER, 'false');
    };

    beforeEach(() => {
      cluster = TestCluster.withBrokers(3, { file: 'remote.log.storage.url=s3://bucket' });
    });

    it('tiers the dead letters and the event log with the jobs, but not the other way round', () => {
      declare();
      expect(configure('topic', 'mails-dead', TIER, 'true')).to.equal('ok');
      expect(tiered()).to.deep.equal(['mails-dead']);
      const prefixOfDead = () =>
        cluster.image.remoteTopic(cluster.image.topicByName('mails-dead')!.id)!.prefix;
      const prefix = prefixOfDead();
      expect(configure('topic', 'mails', TIER, 'true')).to.equal('ok');
      expect(tiered()).to.deep.equal(topicNames());
      expect(cluster.image.topicConfigs('mails-job-events').get(TIER)).to.equal('true');
      expect(prefixOfDead()).to.equal(prefix);
    });

    it('tiers the new and the existing topics of a queue that takes over a tiered topic', () => {
      createTopic('mails', { [TIER]: 'true' });
      createTopic('mails-dead');
      expect(declare()).to.equal('ok');
      expect(tiered()).to.deep.equal(['mails', 'mails-dead', 'mails-job-events']);
    });

    it('keeps the other topics tiered as long as the jobs are', () => {
      declare();
      configure('topic', 'mails', TIER, 'true');
      expect(switchOff('mails-dead')).to.match(/INVALID_CONFIG: mails-dead stays tiered/);
      expect(switchOff('mails')).to.equal('ok');
      expect(tiered()).to.deep.equal(['mails-dead', 'mails-job-events']);
      expect(switchOff('mails-dead')).to.equal('ok');
      expect(tiered()).to.deep.equal(['mails-job-events']);
    });

    it('never tiers a compacted topic', () => {
      createTopic('mails', { [TIER]: 'true' });
      createTopic('mails-dead', { 'cleanup.policy': 'compact' });
      expect(declare()).to.match(/mails-dead.*compact/);
      expect(tiered()).to.deep.equal(['mails']);
    });
  });

  describe('a declaration', () => {
    it('creates everything with one command, and nothing when it is repeated', () => {
      expect(declare({ partitionCount: 3, changes: rate(5) })).to.equal('ok');
      expect(topicNames()).to.deep.equal(['mails', 'mails-dead', 'mails-job-events']);
      expect(cluster.image.topicByName('mails')!.partitions).to.have.length(3);
      expect(cluster.image.topicConfigs('mails-dead').get('retention.ms')).to.equal('604800000');
      expect(Object.fromEntries(cluster.image.groupConfigs('mails'))).to.include({
        'share.auto.offset.reset': 'earliest',
        'share.isolation.level': 'read_committed',
        'share.order': 'key',
        'errors.deadletterqueue.topic.name': 'mails-dead',
      });
      declare({ partitionCount: 5, changes: rate(5) });
      expect(cluster.records).to.deep.equal([]);
    });

    it('leaves nothing behind if a part is rejected', () => {
      createTopic('a_b-dead');
      expect(declare({ name: 'a.b' })).to.contain('conflicts with topic a_b-dead');
      expect(declare({ changes: queueOptionChanges({ attempts: 0 }) })).to.contain('INVALID_CONFIG');
      expect(declare({ mayCreate: false })).to.contain('TOPIC_AUTHORIZATION_FAILED');
      expect(declare({ validateOnly: true })).to.equal('ok');
      expect(topicNames()).to.deep.equal(['a_b-dead']);
      expect([...cluster.image.queues()]).to.deep.equal([]);
    });

    it('rejects names that belong to other queues', () => {
      expect(declare({ name: 'mails-dead' })).to.contain('reserved for the dead letters of the queue mails');
      expect(declare({ name: 'mails-job-events' })).to.contain('reserved for the job events');
      expect(declare({ name: '__consumer_offsets' })).to.contain('internal topic');
      expect(declare({ name: 'x'.repeat(239) })).to.contain('1 to 238');
    });

    it('takes over no topic or binding unless it asks for that', () => {
      for (const name of ['orders', 'texts-dead']) createTopic(name);
      bind('orders');
      for (const name of ['orders', 'texts', 'mails'])
        for (const createOnly of [false, true])
          expect(declare({ name, createOnly, adopt: false })).to.match(/^INVALID_CONFIG.*--adopt$/);
      expect(topicNames()).to.deep.equal(['orders', 'texts-dead']);
    });

    it('adopts topics, settings and bindings that were first', () => {
      createTopic('mails', { 'share.retention.groups': 'audit' });
      createTopic('mails-dead', { 'retention.ms': '3000' });
      createTopic('orders');
      bind('orders');
      bind('mails-dead');
      configure('group', 'mails', 'share.paused', 'true');
      configure('group', 'mails', 'share.auto.offset.reset', 'latest');
      expect(declare({ alterableTopics: ['mails', 'orders'] })).to.contain('mails-dead already exists');
      expect(declare()).to.equal('ok');
      const { image } = cluster;
      expect(image.topicConfigs('mails').get('share.retention.groups')).to.equal('audit,mails');
      expect(image.topicConfigs('orders').get('share.retention.groups')).to.equal('mails');
      expect(image.topicConfigs('mails-dead').get('retention.ms')).to.equal('-1');
      expect(image.boundTopics('mails').map(({ name }) => name)).to.deep.equal(['orders']);
      expect([setting('share.paused'), setting('share.auto.offset.reset')]).to.deep.equal([
        'true',
        'earliest',
      ]);
    });

    it('does not adopt a topic with the name of its event log', () => {
      createTopic('mails-job-events');
      expect(declare()).to.contain('needs the name mails-job-events');
    });

    it('gives the event log the retention of keepFinished, which nothing else changes', () => {
      const keep = (ageMs: number) => queueOptionChanges({ keepFinished: { ageMs, bytes: 0 } });
      const retention = () => cluster.image.topicConfigs('mails-job-events').get('retention.ms');
      declare({ changes: keep(5_000) });
      expect(retention()).to.equal('5000');
      alter(keep(6_000));
      expect(retention()).to.equal('6000');
      configure('group', 'mails', 'share.finished.retention.ms', '7000');
      expect(configure('topic', 'mails-job-events', 'retention.ms', '1')).to.contain('--keep-finished');
      expect(configure('topic', 'mails-job-events', 'retention.ms')).to.equal('ok');
      expect(retention()).to.equal('7000');
      expect(widen('mails-job-events')).to.contain('always has one partition');
    });

    it('does not adopt a compacted topic or the dead letters of another group', () => {
      createTopic('mails-dead');
      configure('group', 'workers', 'errors.deadletterqueue.topic.name', 'mails-dead');
      expect(declare()).to.contain('group workers has');
      createTopic('orders', { 'cleanup.policy': 'compact' });
      expect(declare({ name: 'orders' })).to.contain('is compacted');
    });

    it('survives a snapshot', () => {
      declare({ changes: rate(5) });
      const loaded = imageFromEntries(imageEntries(cluster.image));
      if (isFailure(loaded)) throw new Error(loaded.message);
      expect(loaded.queue('mails')).to.deep.equal(cluster.image.queue('mails'));
      expect(imageDigest(loaded)).to.deep.equal(imageDigest(cluster.image));
    });
  });

  describe('the latest change of an option wins', () => {
    const after = (ms: number, step: () => string): string => {
      cluster.nowMs += ms;
      expect(step()).to.equal('ok');
      return limit();
    };

    it('so a restart keeps the change of an operator, and new code replaces it as a whole', () => {
      declare({ changes: rate(100) });
      expect(after(10, () => alter(rate(10, 60_000)))).to.equal('10/60000');
      expect(after(10, () => declare({ changes: rate(100) }))).to.equal('10/60000');
      expect(after(10, () => declare({ changes: rate(200) }))).to.equal('200/1000');
      expect(after(10, () => configure('group', 'mails', 'share.rate.limit.max', '7'))).to.equal('7/1000');
      expect(after(10, () => declare({ changes: rate(200) }))).to.equal('7/1000');
    });

    it('so an old process keeps the value of a newer one, and a rollback replaces it', () => {
      declare({ changes: rate(100) });
      expect(after(1_000, () => declare({ changes: rate(5) }))).to.equal('5/1000');
      expect(after(1_000, () => declare({ changes: rate(100), ageMs: 1_500 }))).to.equal('5/1000');
      expect(after(1_000, () => declare({ changes: rate(100) }))).to.equal('100/1000');
    });

    it('also if the new code has started before the operator, but declares it afterwards', () => {
      declare({ changes: rate(100) });
      after(1_000, () => alter(rate(10)));
      expect(after(100, () => declare({ changes: rate(50), ageMs: 500 }))).to.equal('10/1000');
      expect(after(100, () => declare({ changes: rate(50) }))).to.equal('10/1000');
    });

    it('unless its time is in the future', () => {
      declare({ changes: rate(100) });
      expect(after(-60_000, () => declare({ changes: rate(5) }))).to.equal('5/1000');
    });
  });

  describe('other commands', () => {
    beforeEach(() => void declare());

    it('cannot change what the guarantees depend on', () => {
      expect(configure('group', 'mails', 'share.isolation.level', 'read_uncommitted')).to.contain(
        'is always',
      );
      expect(configure('group', 'mails', 'errors.deadletterqueue.topic.name', '')).to.contain('is always');
      expect(configure('topic', 'mails', 'share.retention.groups', '')).to.contain('must contain mails');
      expect(configure('topic', 'mails-dead', 'cleanup.policy', 'compact')).to.contain('always delete');
      expect(configure('topic', 'mails-job-events', 'cleanup.policy', 'compact')).to.contain('always delete');
      expect(configure('group', 'other', 'errors.deadletterqueue.topic.name', 'mails-dead')).to.contain(
        'belongs',
      );
      expect([bind('mails'), bind('mails-dead')].join()).to.match(
        /belongs to the queue.*belongs to the queue/,
      );
    });

    it('remove a setting by restoring the value of the queue, not that of the cluster', () => {
      expect(configure('topic', 'mails-dead', 'retention.ms', '1000')).to.equal('ok');
      expect(configure('topic', 'mails-dead', 'retention.ms')).to.equal('ok');
      expect(cluster.image.topicConfigs('mails-dead').get('retention.ms')).to.equal('604800000');
      expect(configure('group', 'mails', 'share.auto.offset.reset')).to.equal('ok');
      expect(setting('share.auto.offset.reset')).to.equal('earliest');
    });

    it('cannot delete a part', () => {
      for (const name of ['mails', 'mails-dead', 'mails-job-events'])
        expect(outcome(cluster.run({ type: 'deleteTopics', topics: [{ name }] }))).to.contain(
          'queue delete mails',
        );
    });

    it('add partitions to its topics only while keys have no order', () => {
      createTopic('orders');
      bind('orders');
      for (const topic of ['mails', 'orders']) expect(widen(topic)).to.contain('would break that order');
      configure('group', 'mails', 'share.order', 'none');
      for (const topic of ['mails', 'orders']) expect(widen(topic)).to.equal('ok');
    });
  });

  describe('a deletion', () => {
    it('removes all parts, and the next queue starts afresh', () => {
      declare({ changes: rate(5) });
      createTopic('orders', { 'share.retention.groups': 'mails' });
      bind('orders');
      const { id } = cluster.image.queue('mails')!;
      expect(remove()).to.equal('ok');
      expect(topicNames()).to.deep.equal(['orders']);
      expect(cluster.image.topicConfigs('orders').size + cluster.image.groupConfigs('mails').size).to.equal(
        0,
      );
      expect(alter(rate(1))).to.contain('RESOURCE_NOT_FOUND');
      expect(cluster.image.boundTopics('mails'), 'running workers must not get all records').to.have.length(
        1,
      );

      declare({ adopt: false, alterableTopics: [] });
      expect(cluster.image.boundTopics('mails')).to.deep.equal([]);
      expect(limit()).to.equal('undefined/undefined');
      expect(remove(id), 'a late copy of the first deletion').to.contain('RESOURCE_NOT_FOUND');
    });
  });
});
