import { expect } from 'chai';
import { brokerConfigs, Config, NO_LIMIT, topicConfigOf } from '@tidemark/config';
import { topicSettings } from '../src/topic-settings.ts';

describe('the settings of a topic', () => {
  it('keep the disk usage of a tiered topic near local.retention.bytes', () => {
    const overrides = new Map([
      ['remote.storage.enable', 'true'],
      ['local.retention.bytes', '400000000'],
    ]);
    const { log, tiering } = topicSettings(topicConfigOf(new Config(brokerConfigs, new Map()), overrides), 1);
    expect(log).include({ retentionBytes: 400e6, segmentBytes: 100e6, fileDeleteDelayMs: 1_000 });
    expect(tiering).include({ retentionBytes: NO_LIMIT, deleteDelayMs: 60_000 });
  });

  it('keep all records if cleanup.policy is empty', () => {
    const overrides = new Map([
      ['cleanup.policy', ''],
      ['retention.bytes', '1'],
    ]);
    const { log } = topicSettings(topicConfigOf(new Config(brokerConfigs, new Map()), overrides), 1);
    expect(log).include({ retentionMs: NO_LIMIT, retentionBytes: NO_LIMIT });
  });
});
