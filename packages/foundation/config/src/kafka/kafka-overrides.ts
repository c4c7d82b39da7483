// Kafka's topic and group settings that have no effect here. Definitions from Terraform, Strimzi or
// MirrorMaker contain them, and those tools compare what they read back, so they are stored and reported.
// Defaults and ranges are those of Kafka's LogConfig and GroupConfig.

import { boolean, int, long, type ConfigValue } from '../descriptor.ts';

const noEffect = (ignored: string, scope: 'topic' | 'group' = 'topic') =>
  ({
    scope,
    dynamic: true,
    ignored,
    doc: `Accepted for compatibility with Kafka, without effect. ${ignored}`,
  }) as const;

const NO_RECOMPRESSION = noEffect('Brokers store batches as the producer compressed them.');

export const kafkaTopicSpecs = {
  'compression.gzip.level': int(-1, {
    ...NO_RECOMPRESSION,
    min: -1,
    max: 9,
    check: (value: ConfigValue) =>
      value === 0
        ? { cause: 'is not a gzip level', remedy: 'Use 1 to 9, or -1 for the default.' }
        : undefined,
  }),
  'compression.lz4.level': int(9, { ...NO_RECOMPRESSION, min: 1, max: 17 }),
  'compression.zstd.level': int(3, { ...NO_RECOMPRESSION, min: -131_072, max: 22 }),
  preallocate: boolean(false, noEffect('Segment files grow as they are written.')),
  'segment.jitter.ms': long(0, { ...noEffect('Segments are closed at segment.ms.'), unit: 'ms' }),
};

const AT_ONCE = { ...noEffect('Assignments are computed at once.', 'group'), unit: 'ms' } as const;
const NO_STREAMS = noEffect('Streams groups are not supported.', 'group');

export const kafkaGroupSpecs = {
  'consumer.assignment.interval.ms': int(0, AT_ONCE),
  'share.assignment.interval.ms': int(0, AT_ONCE),
  'streams.assignment.interval.ms': int(1_000, { ...NO_STREAMS, unit: 'ms' }),
  'streams.heartbeat.interval.ms': int(5_000, { ...NO_STREAMS, min: 1, unit: 'ms' }),
  'streams.initial.rebalance.delay.ms': int(3_000, { ...NO_STREAMS, unit: 'ms' }),
  'streams.num.standby.replicas': int(0, NO_STREAMS),
  'streams.session.timeout.ms': int(45_000, { ...NO_STREAMS, min: 1, unit: 'ms' }),
};
