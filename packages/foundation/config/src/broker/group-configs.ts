// Broker settings for consumer groups, with Kafka's names and defaults.

import { MAX_INT32 } from '@tidemark/core';
import { int, long, oneOf } from '../descriptor.ts';

const MIB = 1_048_576;

export const groupSpecs = {
  'group.min.session.timeout.ms': int(6_000, {
    min: 1,
    unit: 'ms',
    doc: 'The minimum session.timeout.ms of group members. Shorter timeouts detect failed members sooner but need more heartbeats.',
  }),
  'group.max.session.timeout.ms': int(1_800_000, {
    min: 1,
    unit: 'ms',
    doc: 'The maximum session.timeout.ms of group members.',
  }),
  'group.initial.rebalance.delay.ms': int(3_000, {
    unit: 'ms',
    doc: 'How long an empty group waits for more members after the first one joins. A longer delay avoids rebalances when many consumers start together.',
  }),
  'group.coordinator.append.linger.ms': int(5, {
    max: 1_000,
    unit: 'ms',
    doc: 'How long the group coordinator collects changes for the next batch while the previous batch of `__consumer_offsets` is being replicated. If no batch is in progress, changes are written immediately. 0 disables the delay.',
  }),
  'group.max.size': int(MAX_INT32, {
    min: 1,
    doc: 'The maximum number of members in a group.',
  }),
  'group.consumer.session.timeout.ms': int(45_000, {
    min: 1,
    unit: 'ms',
    doc: 'With the new group protocol (KIP-848), how long the coordinator waits for a heartbeat before it removes a member and assigns its partitions to others.',
  }),
  'group.consumer.heartbeat.interval.ms': int(5_000, {
    min: 1,
    unit: 'ms',
    doc: 'How often members with the new group protocol (KIP-848) send heartbeats. The coordinator answers a heartbeat when the assignment of the member changes, and otherwise after this time, so that a longer interval does not delay a rebalance. Kafka clients cannot wait that long for a response: they send a heartbeat every 1.5 s, unless a longer interval is set explicitly, which delays their rebalances.',
  }),
  'group.consumer.max.size': int(MAX_INT32, {
    min: 1,
    doc: 'The maximum number of members in a group with the new group protocol (KIP-848).',
  }),
  'group.consumer.migration.policy': oneOf(
    ['bidirectional', 'upgrade', 'downgrade', 'disabled'],
    'bidirectional',
    {
      doc: 'Whether a group with members can change its protocol. With `upgrade`, a classic group changes to the new protocol (KIP-848) when a member with that protocol joins. With `downgrade`, it changes back when the last one leaves. Members with the other protocol stay in the group.',
    },
  ),
  'group.share.session.timeout.ms': int(45_000, {
    min: 1,
    unit: 'ms',
    doc: 'How long the coordinator waits for a heartbeat before it removes a member of a share group.',
  }),
  'group.share.heartbeat.interval.ms': int(5_000, {
    min: 1,
    unit: 'ms',
    doc: 'How often members of share groups send heartbeats. The coordinator answers a heartbeat when the assignment of the member changes, and otherwise after this time. Kafka clients send one every 1.5 s, unless a longer interval is set explicitly.',
  }),
  'group.share.max.size': int(200, {
    min: 1,
    max: 10_000,
    doc: 'The maximum number of members in a share group.',
  }),
  'offset.metadata.max.bytes': int(4_096, {
    doc: 'The maximum size of the metadata text that a client can commit with an offset, in bytes.',
  }),
  'offsets.retention.minutes': int(10_080, {
    min: 1,
    doc: 'How long to keep committed offsets that no active consumer uses, in minutes. The time starts with the last commit, or when the group becomes empty if that is later.',
  }),
  'offsets.retention.check.interval.ms': long(600_000, {
    min: 1,
    max: MAX_INT32,
    unit: 'ms',
    doc: 'How often to remove expired offsets, and the scheduled records, share states and share groups of deleted topics.',
  }),
  'offsets.commit.timeout.ms': int(5_000, {
    min: 1,
    unit: 'ms',
    doc: 'How long the coordinator waits until the in-sync replicas have committed a change of a group or transaction, such as new offsets. After that, the outcome is unknown and the client retries.',
  }),
  'offsets.topic.num.partitions': int(50, {
    min: 1,
    doc: 'The number of partitions of `__consumer_offsets`. Groups are distributed over the leaders of these partitions. It applies when the topic is created, with the first group, and cannot be changed later. `__schedules` is created with as many partitions, but at most 16.',
  }),
  'offsets.topic.replication.factor': int(3, {
    min: 1,
    max: 32767,
    derivedDefault: '3, but on the only voter at most the number of hosts',
    doc: 'The replication factor of `__consumer_offsets` and `__schedules`. The controller adds replicas if a topic has fewer. Consumer groups and scheduled records do not work until the cluster has this many brokers.',
  }),
  'offsets.topic.segment.bytes': int(100 * MIB, {
    min: MIB,
    unit: 'bytes',
    doc: 'The maximum segment size of `__consumer_offsets`. It does not affect how fast a coordinator starts, because brokers compact this topic without waiting for a full segment.',
  }),
};
