// The broker settings of tiered storage (KIP-405), apart from those of the object store.

import { boolean, long } from '../descriptor.ts';
import { NO_LIMIT } from '../no-limit.ts';

const MIB = 1_048_576;

/** A local retention limit with this value equals the total one. */
export const SAME_AS_TOTAL = -2;

const localLimit = { min: SAME_AS_TOTAL, noLimit: -1, dynamic: true } as const;

export const tieringSpecs = {
  'log.backup.enable': boolean(true, {
    own: true,
    dynamic: true,
    topicOverride: 'backup.enable',
    doc: 'Whether backups include the records of a topic, if the cluster has a bucket. An excluded topic is restored empty, unless it is tiered. The dead letters and events of a queue follow the topic of its jobs.',
  }),
  'log.local.retention.ms': long(SAME_AS_TOTAL, {
    ...localLimit,
    unit: 'ms',
    topicOverride: 'local.retention.ms',
    doc: 'How long brokers keep the uploaded records of a tiered topic on their disks. -2: as long as `retention.ms`. -1: no limit.',
  }),
  'log.local.retention.bytes': long(SAME_AS_TOTAL, {
    ...localLimit,
    unit: 'bytes',
    topicOverride: 'local.retention.bytes',
    doc: 'How much of each partition of a tiered topic brokers keep on their disks. They keep more until it is uploaded. -2: as much as `retention.bytes`. -1: no limit.',
  }),
  'log.remote.upload.interval.ms': long(300_000, {
    own: true,
    min: 1,
    unit: 'ms',
    dynamic: true,
    topicOverride: 'remote.upload.interval.ms',
    doc: 'How long records of a tiered topic wait for a full object before they are uploaded. The value of the brokers is also the time between two backups of the cluster. A restore lacks the changes of this time. A shorter time causes more requests to the store.',
  }),
  'remote.log.cache.bytes': long(128 * MIB, {
    own: true,
    min: 1_024,
    unit: 'bytes',
    doc: 'The memory for records and indexes that were downloaded from the store. When it is in use, further remote reads wait. A full object in the store has half this size, but at most 32 MiB.',
  }),
  'remote.log.cleanup.delay.ms': long(600_000, {
    own: true,
    min: 1,
    unit: 'ms',
    doc: 'How long after a failed upload, a leader change or the deletion of a topic brokers wait before they delete objects. A copy of the cluster that still needs them can object during that time. It must exceed the time in which a request can still reach the store.',
  }),
  'remote.log.manager.task.interval.ms': long(1_000, {
    min: 1,
    unit: 'ms',
    doc: 'How often a leader checks whether an upload is due.',
  }),
  'remote.log.manager.copy.max.bytes.per.second': long(NO_LIMIT, {
    min: 1,
    dynamic: true,
    doc: 'The maximum rate of all uploads of a broker, in bytes per second.',
  }),
  'remote.log.manager.fetch.max.bytes.per.second': long(NO_LIMIT, {
    min: 1,
    dynamic: true,
    doc: 'The maximum rate of all downloads of a broker, in bytes per second. It does not apply to local records.',
  }),
};
