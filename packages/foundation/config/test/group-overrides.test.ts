// Settings of single groups.

import { expect } from 'chai';
import {
  brokerConfigs,
  checkGroupOverrides,
  groupConfigOf,
  groupConfigs,
  resolveConfig,
} from '@tidemark/config';

describe('group configs', () => {
  it('override those of the broker', () => {
    const broker = resolveConfig(brokerConfigs, { file: 'group.share.session.timeout.ms=10000' });
    if (!broker.ok) throw new Error('invalid');
    const group = groupConfigOf(broker.config, new Map([['consumer.heartbeat.interval.ms', '7000']]));
    expect(group.get('share.session.timeout.ms')).to.equal(10_000);
    expect(group.get('consumer.heartbeat.interval.ms')).to.equal(7_000);
    expect(group.get('share.heartbeat.interval.ms')).to.equal(5_000);
    expect(group.source('consumer.heartbeat.interval.ms').kind).to.equal('dynamic-group');
  });

  it('have the bounds of Kafka', () => {
    const accepts = (name: string, value: string): boolean =>
      checkGroupOverrides(new Map([[name, value]])).length === 0;
    expect(accepts('consumer.session.timeout.ms', '44999')).to.equal(false);
    expect(accepts('share.session.timeout.ms', '60000')).to.equal(true);
    expect(accepts('share.auto.offset.reset', 'by_duration:PT1H')).to.equal(true);
    expect(accepts('share.auto.offset.reset', 'none')).to.equal(false);
    expect(Object.values(groupConfigs.specs).every(({ scope }) => scope === 'group')).to.equal(true);
  });

  it('must not contradict each other', () => {
    const overrides = new Map([
      ['share.filter.selector', 'a = 1'],
      ['share.filter.tags', 'b'],
      ['share.retry.delays', '1s'],
      ['share.retry.backoff.ms', '5'],
    ]);
    const names = checkGroupOverrides(overrides).map(({ name }) => name);
    expect(names).to.deep.equal([
      'share.retry.backoff.ms',
      'share.retry.delays',
      'share.filter.selector',
      'share.filter.tags',
    ]);
  });
});
