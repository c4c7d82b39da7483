// Broker settings for scheduled records.

import { int } from '../descriptor.ts';

export const scheduleSpecs = {
  'schedules.topic.num.partitions': int(16, {
    own: true,
    min: 1,
    doc: 'The number of partitions of `__schedules`, where scheduled records wait. It applies when the topic is created, with the first scheduled record, and cannot be changed later.',
  }),
  'schedules.topic.replication.factor': int(3, {
    own: true,
    min: 1,
    max: 32767,
    derivedDefault:
      '3, but on the only voter at most the number of hosts; offsets.topic.replication.factor if the listeners have Kafka’s names',
    doc: 'The replication factor of `__schedules`. The controller adds replicas if the topic has fewer. Scheduled records are rejected until the cluster has this many brokers.',
  }),
  'schedules.max.recurring.per.user': int(10_000, {
    own: true,
    min: 0,
    doc: 'How many recurring records one user can own in each partition of `__schedules`. Further ones are rejected with POLICY_VIOLATION. A partition of a topic has at most 1000, so a lower value keeps one user from taking them all.',
  }),
  'schedules.max.records.per.user': int(5_000_000, {
    own: true,
    min: 0,
    doc: 'How many scheduled records of one authenticated user can wait for a partition. Keep it below `schedules.max.records.per.partition`, so that one user cannot keep others from scheduling records. Produce requests that would exceed the limit are rejected with POLICY_VIOLATION.',
  }),
  'schedules.max.records.per.partition': int(10_000_000, {
    own: true,
    min: 1,
    doc: 'How many scheduled records can wait for a partition. Each takes 36 to 72 bytes of memory on the broker that coordinates them. Produce requests that would exceed the limit are rejected with POLICY_VIOLATION.',
  }),
};
