import { expect } from 'chai';
import {
  brokerConfigs,
  brokerConfigWith,
  checkBrokerOverrides,
  checkTopicOverrides,
  describeProblems,
  configDescriptors,
  minInsyncReplicas,
  resolveConfig,
  topicConfigOf,
  topicConfigs,
  topicToBrokerConfig,
} from '@tidemark/config';

const overrides = (record: Record<string, string>) => new Map(Object.entries(record));
const none = overrides({});

function broker(file = '') {
  const result = resolveConfig(brokerConfigs, { file });
  if (!result.ok) throw new Error(describeProblems(result.problems));
  return result.config;
}

describe('topic configs', () => {
  it('are resolved in this order: topic, broker, cluster, file, default', () => {
    const node = brokerConfigWith(
      broker('log.retention.ms=1\nlog.retention.bytes=1\nlog.segment.bytes=2000000\nmessage.max.bytes=1'),
      overrides({ 'log.retention.ms': '2', 'log.retention.bytes': '2', 'log.segment.bytes': '3000000' }),
      overrides({ 'log.retention.ms': '3', 'log.retention.bytes': '3' }),
    );
    const topic = topicConfigOf(node, overrides({ 'retention.ms': '4' }));
    expect(topic.get('retention.ms')).to.equal(4);
    expect(topic.source('retention.ms').kind).to.equal('dynamic-topic');
    expect(topic.get('retention.bytes')).to.equal(3);
    expect(topic.source('retention.bytes').kind).to.equal('dynamic-broker');
    expect(topic.get('segment.bytes')).to.equal(3_000_000);
    expect(topic.source('segment.bytes').kind).to.equal('dynamic-default');
    expect(topic.get('max.message.bytes')).to.equal(1);
    expect(topic.source('max.message.bytes').kind).to.equal('file');
    expect(topic.get('index.interval.bytes')).to.equal(4096);
    expect(topic.source('index.interval.bytes').kind).to.equal('default');
  });

  it('match the broker settings that they override', () => {
    const byBroker = configDescriptors(brokerConfigs).flatMap(({ name, topicOverride }) =>
      topicOverride === undefined ? [] : [[topicOverride, name]],
    );
    expect(Object.fromEntries(byBroker)).to.deep.equal(topicToBrokerConfig);
    for (const { name, brokerDefault, scope } of configDescriptors(topicConfigs)) {
      expect([brokerDefault, scope], name).to.deep.equal([
        topicToBrokerConfig[name as keyof typeof topicToBrokerConfig],
        'topic',
      ]);
    }
  });

  it('are rejected with a reason if they are invalid or unsupported', () => {
    const say = (record: Record<string, string>) => describeProblems(checkTopicOverrides(overrides(record)));
    expect(say({ 'retention.ms': '1000', 'cleanup.policy': 'delete' })).to.equal('');
    expect(say({ 'cleanup.policy': 'compact', 'delete.retention.ms': '5' })).to.equal('');
    expect(say({ 'cleanup.policy': 'compact,delete' })).to.equal('');
    expect(say({ 'cleanup.policy': 'shred' })).to.contain('cleanup.policy');
    // Topics copied from Kafka may have this setting, although brokers never recompress.
    expect(say({ 'compression.type': 'zstd' })).to.equal('');
    expect(say({ 'compression.type': 'zip' })).to.contain('is not an allowed value');
    expect(say({ 'log.retention.ms': '1' })).to.contain('The topic setting is called retention.ms.');
    expect(say({ 'flush.ms': '0', 'retention.bytes': '-2', 'cleanup.policy': 'compact,compact' })).to.equal(
      '',
    );
  });

  it('can be overridden at run time by dynamic broker settings only', () => {
    const say = (record: Record<string, string>) =>
      describeProblems(checkBrokerOverrides(overrides(record), 'dynamic-default'));
    expect(say({ 'log.retention.ms': '1000' })).to.equal('');
    expect(say({ 'node.id': '2' })).to.contain('cannot be changed at run time');
    expect(say({ 'log.retention.ms': '-2' })).to.contain('below the minimum of -1');
  });

  it('require two in-sync replicas of three or more and one of fewer by default', () => {
    const open = topicConfigOf(broker(), none);
    expect([1, 2, 3, 5].map((count) => minInsyncReplicas(open, count))).to.deep.equal([1, 1, 2, 2]);
    const strict = topicConfigOf(broker('min.insync.replicas=3'), none);
    expect([1, 2, 3, 5].map((count) => minInsyncReplicas(strict, count))).to.deep.equal([1, 2, 3, 3]);
    const lax = topicConfigOf(broker(), overrides({ 'min.insync.replicas': '1' }));
    expect(minInsyncReplicas(lax, 3)).to.equal(1);
  });
});

describe('overrides with many unknown names', () => {
  it('get a limited number of suggestions, and their known names are still checked', () => {
    const unknown = Array.from({ length: 1_000 }, (_, at) => [`k${at}`, '1'] as const);
    const problems = checkTopicOverrides(new Map<string, string>([...unknown, ['retention.ms', 'x']]));
    expect(problems).to.have.length(21);
    expect(problems.at(-1)!.name).to.equal('retention.ms');
  });
});
