// The settings of share consumers, with the names and defaults of Kafka's share consumer.

import { configTable, type ConfigRule } from '../config.ts';
import { int, oneOf } from '../descriptor.ts';
import { groupConfigs } from '../group/group-overrides.ts';
import { clientConfigs } from './client-configs.ts';

const scope = 'client';

const shareConsumerSpecs = {
  ...clientConfigs.specs,
  'max.poll.records': int(500, {
    scope,
    min: 1,
    doc: 'How many records the consumer fetches ahead of the application, divided among the brokers. These records are locked, so other consumers cannot get them. Use a low value if a job takes long.',
  }),
  'share.acquire.mode': oneOf(['batch_optimized', 'record_limit'], 'batch_optimized', {
    scope,
    doc: 'Whether the last batch may exceed max.poll.records. `batch_optimized` delivers batches as a whole, as far as possible. `record_limit` never exceeds the limit, which then includes records that the application processes. It transfers a batch again for each of its parts.',
  }),
  'fetch.max.bytes': int(50 * 1_048_576, {
    scope,
    min: 1,
    unit: 'bytes',
    doc: 'The maximum size of the batches that the consumer fetches ahead of the application, divided among the brokers. The first batch is returned even if it is larger.',
  }),
  'fetch.max.wait.ms': int(500, {
    scope,
    unit: 'ms',
    doc: 'How long the broker waits for a record before it responds. Closing the consumer can take as long.',
  }),
};
export type ShareConsumerSpecs = typeof shareConsumerSpecs;

/** Settings that all workers of a group share. */
const groupSettings = Object.keys(groupConfigs.specs).filter((name) => !name.startsWith('consumer.'));

const ofGroup = (name: string): string =>
  `Set ${name} for the group, with \`tidemark group alter GROUP --set\`.`;

export const shareConsumerConfigs = configTable<ShareConsumerSpecs>({
  title: 'share consumer',
  specs: shareConsumerSpecs,
  synonyms: clientConfigs.synonyms ?? {},
  rules: (clientConfigs.rules ?? []) as unknown as readonly ConfigRule<ShareConsumerSpecs>[],
  elsewhere: {
    ...clientConfigs.elsewhere,
    ...Object.fromEntries(groupSettings.map((name) => [name, ofGroup(name)])),
    'auto.offset.reset': ofGroup('share.auto.offset.reset'),
    'isolation.level': ofGroup('share.isolation.level'),
    'group.id': 'Use the `groupId` option of the consumer, outside `config`.',
  },
});
