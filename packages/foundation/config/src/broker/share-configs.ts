// Broker settings for the delivery of records to share groups and for its stored state, with Kafka's names
// and defaults.

import { int, long } from '../descriptor.ts';

const MIB = 1_048_576;

export const shareSpecs = {
  'group.share.record.lock.duration.ms': int(30_000, {
    min: 1_000,
    max: 3_600_000,
    unit: 'ms',
    doc: 'How long records stay locked for the member of a share group that has received them. Afterwards, other members can get them. Members can renew the lock. The default for all groups.',
  }),
  'group.share.delivery.count.limit': int(5, {
    min: 2,
    max: 100,
    doc: 'How often a record is delivered to the members of a share group before it is given up. The default for all groups.',
  }),
  'group.share.partition.max.record.locks': int(2_000, {
    min: 100,
    max: 100_000,
    doc: 'The maximum number of locked records per partition and share group. It can be exceeded by less than a batch. The default for all groups.',
  }),
  'record.ids.max.bytes': long(48 * MIB, {
    own: true,
    min: 4_096,
    unit: 'bytes',
    doc: 'The memory for the record IDs of the partitions that a broker leads. An ID takes about 20 bytes during record.id.window.ms, and one topic can use three quarters of what the others leave. Then further IDs are rejected with THROTTLING_QUOTA_EXCEEDED. A new leader loads all IDs of the window, also above this limit.',
  }),
  'share.coordinator.write.timeout.ms': int(5_000, {
    min: 1,
    unit: 'ms',
    doc: 'How long the leader of a partition waits until a delivery or an acknowledgement of a share group is stored in `__share_group_state`. After that, the outcome is unknown and the client retries.',
  }),
  'share.coordinator.state.topic.num.partitions': int(50, {
    min: 1,
    doc: 'The number of partitions of `__share_group_state`. It applies when the topic is created, with the first share group, and cannot be changed later.',
  }),
  'share.coordinator.state.topic.replication.factor': int(3, {
    min: 1,
    max: 32767,
    derivedDefault: '3, but on the only voter at most the number of hosts',
    doc: 'The replication factor of `__share_group_state`. The controller adds replicas if the topic has fewer. Share groups do not work until the cluster has this many brokers.',
  }),
  'share.coordinator.state.topic.min.isr': int(2, {
    min: 1,
    derivedDefault: '2, or 1 in a single-node cluster',
    doc: 'The min.insync.replicas of `__share_group_state`, limited to its replication factor. It applies when the topic is created.',
  }),
  'share.coordinator.state.topic.segment.bytes': int(100 * MIB, {
    min: MIB,
    unit: 'bytes',
    doc: 'The maximum segment size of `__share_group_state`. It does not affect how fast a coordinator starts, because brokers compact this topic without waiting for a full segment.',
  }),
};
