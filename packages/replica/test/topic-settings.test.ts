import { expect } from 'chai';
import { brokerConfigs, Config, NO_LIMIT, topicConfigOf } from '@tidemark/config';
import { topicSettings } from '../src/topic-settings.ts';

describe('the settings of a topic', () => {
  it('keep all records if cleanup.policy is empty', () => {
    const overrides = new Map([
      ['cleanup.policy', ''],
      ['retention.bytes', '1'],
    ]);
    const { log } = topicSettings(topicConfigOf(new Config(brokerConfigs, new Map()), overrides), 1);
    expect(log).include({ retentionMs: NO_LIMIT, retentionBytes: NO_LIMIT });
  });
});
