import { expect } from 'chai';
import type { ConfigResource } from '@tidemark/controller';
import { TestCluster } from './cluster.ts';

const topic = (name: string): ConfigResource => ({ type: 'topic', name });
const broker = (name: string): ConfigResource => ({ type: 'broker', name });

function alter(
  cluster: TestCluster,
  resource: ConfigResource,
  changes: Readonly<Record<string, string | undefined>>,
  validateOnly = false,
) {
  const list = Object.entries(changes).map(([name, value]) => ({ name, value }));
  const command = { type: 'alterConfigs', resources: [{ resource, changes: list }], validateOnly } as const;
  return cluster.must(command).resources[0]!;
}

describe('altering configs', () => {
  it('sets, changes and removes overrides of a topic and keeps the others', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a' });
    alter(cluster, topic('a'), { 'retention.ms': '1', 'segment.bytes': '2000000' });
    alter(cluster, topic('a'), { 'retention.ms': '2', 'segment.bytes': undefined, 'flush.policy': 'os' });
    expect(Object.fromEntries(cluster.image.topicConfigs('a'))).to.deep.equal({
      'retention.ms': '2',
      'flush.policy': 'os',
    });
  });

  it('sets and removes overrides of groups, which need not exist', () => {
    const cluster = TestCluster.withBrokers(1);
    const group = (name: string): ConfigResource => ({ type: 'group', name });
    const [lock, session] = ['share.record.lock.duration.ms', 'share.session.timeout.ms'];
    alter(cluster, group('workers'), { [lock]: '60000', [session]: '50000' });
    alter(cluster, group('others'), { [lock]: '2000' });
    alter(cluster, group('workers'), { [session]: undefined });
    alter(cluster, group('others'), { [lock]: undefined });
    expect([...cluster.image.groupConfigs('workers')]).to.deep.equal([[lock, '60000']]);
    expect(cluster.image.configuredGroups()).to.deep.equal(['workers']);
    const rejected = [
      ['workers', session, '44999', 'INVALID_CONFIG'],
      ['workers', 'share.auto.offset.reset', 'none', 'INVALID_CONFIG'],
      ['workers', 'retention.ms', '1', 'INVALID_CONFIG'],
      ['workers', 'share.filter.selector', 'region == 1', 'INVALID_CONFIG'],
      ['workers', 'share.filter.tags', 'a | b', 'INVALID_CONFIG'],
      ['', lock, '2000', 'INVALID_REQUEST'],
    ] as const;
    for (const [name, config, value, error] of rejected) {
      expect(alter(cluster, group(name), { [config]: value }), config).to.include({ ok: false, error });
    }
  });

  it('rejects retry delays and a backoff for the same group, whichever is set first', () => {
    const cluster = TestCluster.withBrokers(1);
    const [delays, backoff] = ['share.retry.delays', 'share.retry.backoff.ms'];
    for (const [first, second] of [
      [backoff, delays],
      [delays, backoff],
    ] as const) {
      const group: ConfigResource = { type: 'group', name: first };
      expect(alter(cluster, group, { [first]: '1s' }).ok).to.equal(true);
      expect(alter(cluster, group, { [second]: '2s' }), second).to.include({
        ok: false,
        error: 'INVALID_CONFIG',
      });
      expect(alter(cluster, group, { [first]: undefined, [second]: '2s' }).ok).to.equal(true);
    }
  });

  it('keeps internal topics compacted', () => {
    const cluster = TestCluster.withBrokers(1);
    const name = '__transaction_state';
    cluster.create({ name, configs: new Map([['cleanup.policy', 'compact']]) });
    for (const policy of ['delete', 'compact,delete', undefined]) {
      const response = alter(cluster, topic(name), { 'cleanup.policy': policy });
      expect(response, policy).to.include({ ok: false, error: 'INVALID_CONFIG' });
    }
    expect(alter(cluster, topic(name), { 'segment.bytes': '2000000' }).ok).to.equal(true);
  });

  it('adds items to lists and removes them, starting with the default value', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a' });
    const edit = (name: string, operation: 'append' | 'subtract', value: string) => {
      const resource = topic('a');
      const resources = [{ resource, changes: [] }];
      const listChanges = [{ resource, name, operation, value }];
      return cluster.must({ type: 'alterConfigs', resources, validateOnly: false, listChanges })
        .resources[0]!;
    };
    const policy = () => cluster.image.topicConfigs('a').get('cleanup.policy');
    expect(edit('cleanup.policy', 'append', 'compact, delete').ok).to.equal(true);
    expect(policy()).to.equal('delete,compact');
    edit('cleanup.policy', 'subtract', 'delete');
    expect(policy()).to.equal('compact');
    expect(edit('retention.ms', 'append', '1')).to.include({ ok: false, error: 'INVALID_CONFIG' });
    expect(edit('no.config', 'append', '1')).to.include({ ok: false, error: 'INVALID_CONFIG' });
  });

  it('removes the overrides that the command does not name, if the resource is replaced', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a' });
    alter(cluster, topic('a'), { 'retention.ms': '1', 'segment.bytes': '2000000' });
    cluster.must({
      type: 'alterConfigs',
      validateOnly: false,
      replaced: [topic('a')],
      resources: [{ resource: topic('a'), changes: [{ name: 'retention.ms', value: '2' }] }],
    });
    expect(Object.fromEntries(cluster.image.topicConfigs('a'))).to.deep.equal({ 'retention.ms': '2' });
  });

  it('stores durations and sizes as plain numbers, which every version can read', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a', configs: new Map([['retention.ms', '1d']]) });
    alter(cluster, topic('a'), { 'segment.bytes': '64MiB' });
    expect(Object.fromEntries(cluster.image.topicConfigs('a'))).to.deep.equal({
      'retention.ms': '86400000',
      'segment.bytes': '67108864',
    });
    alter(cluster, topic('a'), { 'retention.ms': '24h' });
    expect(cluster.records, 'unchanged value').to.deep.equal([]);
  });

  it('writes no record for unchanged values', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a' });
    alter(cluster, topic('a'), { 'retention.ms': '1' });
    alter(cluster, topic('a'), { 'retention.ms': ' 1 ', 'segment.ms': undefined });
    expect(cluster.records).to.deep.equal([]);
  });

  it('applies all changes of a resource or none, independently of other resources', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a' }, { name: 'b' });
    const change = (name: string, value: string) => ({ name, value });
    const { resources } = cluster.must({
      type: 'alterConfigs',
      resources: [
        { resource: topic('a'), changes: [change('retention.ms', '1'), change('segment.bytes', 'big')] },
        { resource: topic('b'), changes: [change('retention.ms', '1')] },
        { resource: topic('none'), changes: [change('retention.ms', '1')] },
      ],
      validateOnly: false,
    });
    expect(resources.map((result) => (result.ok ? 'ok' : result.error))).to.deep.equal([
      'INVALID_CONFIG',
      'ok',
      'UNKNOWN_TOPIC_OR_PARTITION',
    ]);
    expect(cluster.image.topicConfigs('a').size).to.equal(0);
    expect(cluster.image.topicConfigs('b').size).to.equal(1);
  });

  it('sets dynamic broker configs for one broker or for all', () => {
    const cluster = TestCluster.withBrokers(2);
    expect(alter(cluster, broker(''), { 'log.retention.ms': '1' }).ok).to.equal(true);
    expect(alter(cluster, broker('2'), { 'log.retention.ms': '2' }).ok).to.equal(true);
    expect(cluster.image.brokerConfigs('').get('log.retention.ms')).to.equal('1');
    expect(cluster.image.brokerConfigs(cluster.image.broker(2)!.id).get('log.retention.ms')).to.equal('2');
    expect(alter(cluster, broker(''), { 'node.id': '4' })).to.include({ error: 'INVALID_CONFIG' });
    expect(alter(cluster, broker('9'), { 'log.retention.ms': '1' })).to.include({
      error: 'BROKER_ID_NOT_REGISTERED',
    });
    expect(alter(cluster, broker('one'), { 'log.retention.ms': '1' })).to.include({
      error: 'INVALID_REQUEST',
    });
  });

  it('rejects unsupported values and unknown keys with a hint', () => {
    const cluster = TestCluster.withBrokers(2);
    cluster.create({ name: 'a', replicationFactor: 2 });
    const rejected = alter(cluster, topic('a'), { 'remote.storage.enable': 'true' });
    expect(rejected).to.have.property('message').that.contains('needs an object store');
    const unknown = alter(cluster, topic('a'), { 'retention.sm': '3' });
    expect(unknown).to.have.property('message').that.contains('Did you mean retention.ms?');
  });

  it('stores values in their plain form', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a', configs: new Map([['retention.bytes', '-2']]) });
    alter(cluster, topic('a'), { 'flush.ms': '0', 'cleanup.policy': 'compact, compact' });
    expect([...cluster.image.topicConfigs('a').values()].sort()).to.deep.equal(['-2', '0', 'compact']);
  });

  it('rejects duplicate resources and keys', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a' });
    const changes = [{ name: 'retention.ms', value: '1' }];
    const twice = { resource: topic('a'), changes };
    const both = cluster.must({ type: 'alterConfigs', resources: [twice, twice], validateOnly: false });
    expect(both.resources.map((result) => result.ok)).to.deep.equal([false, false]);
    const doubled = { resource: topic('a'), changes: [...changes, ...changes] };
    const one = cluster.must({ type: 'alterConfigs', resources: [doubled], validateOnly: false });
    expect(one.resources[0]).to.include({ error: 'INVALID_REQUEST' });
  });

  it('writes no record with validateOnly', () => {
    const cluster = TestCluster.withBrokers(1);
    cluster.create({ name: 'a' });
    expect(alter(cluster, topic('a'), { 'retention.ms': '1' }, true).ok).to.equal(true);
    expect(alter(cluster, topic('a'), { 'retention.ms': 'x' }, true).ok).to.equal(false);
    expect(cluster.records).to.deep.equal([]);
  });
});
