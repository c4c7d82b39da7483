// Builds requests of both protocols from their schemas. Each field gets a plausible value by its name, so
// that the request passes validation and refers to the given topic, group and transactional ID.
import type { FieldDescription } from '@tidemark/codec';
import type { PartitionIndex } from '@tidemark/core';
import { encodeAssignment, encodeSubscription } from '@tidemark/group';
import type { MessageShape } from '@tidemark/grpc';
import { batchOf } from '../../../packages/server/broker/test/harness.ts';

export interface Target {
  readonly topic: string;
  readonly topicId: string;
  readonly group: string;
  readonly transactionalId: string;
  /** Also the name of its user. */
  readonly namespace: string;
  readonly producerId: number;
  /** What fields such as `resourceName` and `key` refer to. */
  readonly subject: 'topic' | 'group' | 'transactionalId';
  /** The value of all boolean fields. */
  readonly flags: boolean;
  /** Leaves lists and filters empty, which many requests read as "all". */
  readonly selectsAll: boolean;
}

const NOW_MS = Date.now();

/** `path` is `parent.field`. */
function textAt(path: string, target: Target): string {
  const isGroup = target.subject === 'group';
  const values: readonly (readonly [RegExp, string])[] = [
    [/\.topicId$/, target.topicId],
    [
      /\.(topic|topics|topicName|topicNames|queue|targetTopic|subscribedTopicNames|names)$|^(topics|topicData)\.name$/,
      target.topic,
    ],
    [/\.(group|groups|groupId|groupIds|groupsNames)$/, target.group],
    [/(\.t|T)ransactionalId(s|Prefix)?$/, target.transactionalId],
    [/\.(resourceName|coordinatorKeys)$|^\.key$|^resources?\.name$/, target[target.subject]],
    [/\.(namespace|user|users|addUsers|removeUsers)$/, target.namespace],
    [/^(changes|configs)\.name$/, isGroup ? 'errors.deadletterqueue.topic.name' : 'share.retention.groups'],
    [/^(changes|configs)\.value$/, isGroup ? target.topic : target.group],
    [/\.protocolType$/, 'consumer'],
    [/\.cron$/, '0 0 1 1 *'],
    [/\.(memberId|requestId|id|name|protocolName|clientSoftware\w+)$/, 'x'],
  ];
  return values.find(([pattern]) => pattern.test(path))?.[1] ?? '';
}

function numberAt(path: string, { subject, producerId }: Target): number {
  const values: readonly (readonly [RegExp, number])[] = [
    [/\.producerId/, producerId],
    [/^resources?\.type$/, subject === 'group' ? 3 : 1],
    [/^resources\.resourceType$|\.resourceTypes$/, subject === 'group' ? 32 : 2],
    [/\.keyType$/, subject === 'transactionalId' ? 1 : 0],
    [/\.maxMessageBytes$/, 65_536],
    [/timeout|bytes$/i, 30_000],
    [/\.(generationId\w*|replicaId|currentLeaderEpoch|lastFetchedEpoch|timestamp|durationFilter)$/, -1],
    [/\.acks$/, -1],
    [
      /\.(types?|state|acknowledgeTypes|endpointType|numPartitions|replicationFactor|offset|beforeOffset)$/,
      1,
    ],
    [/\.(count|totalCount|maxCount|maxRecords|batchSize|responsePartitionLimit)$/, 50],
  ];
  return values.find(([pattern]) => pattern.test(path))?.[1] ?? 0;
}

function bytesAt(path: string, { topic, flags, producerId }: Target): Uint8Array {
  const none = { userData: undefined, ownedPartitions: [], generation: -1, rack: undefined };
  if (path.endsWith('.metadata')) return encodeSubscription({ ...none, topics: [topic] });
  if (path.endsWith('.assignment'))
    return encodeAssignment({ ...none, partitions: [{ topic, partition: 0 as PartitionIndex }] });
  const producer = { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true };
  return batchOf(['intruder'], { timestampMs: NOW_MS, ...(flags && producer) });
}

function scalarAt(path: string, type: string, target: Target): unknown {
  if (type === 'string' || type === 'uuid') return textAt(path, target);
  if (type === 'bytes' || type === 'records') return Buffer.from(bytesAt(path, target));
  return type.startsWith('bool') ? target.flags : numberAt(path, target);
}

/** They exclude other fields, or contradict them. */
const OMITTED =
  /^(partitions\.records|(records|jobs?)\.delayMs|job\.deliverAtMs|jobs?\.(attempts|backoff\w+|debounceMs)|topics\.assignments|calls\.acknowledge|\.(acknowledge|results|remove|ownedPartitions|forgottenTopicsData|cursor|inlineBindings)|\w*\.acknowledgementBatches)$/;
const childPath = (path: string, name: string): string => `${path.split('.').at(-1)!}.${name}`;
const listOf = (item: unknown): unknown[] => (item === '' ? [] : [item]);

export function grpcRequest({ fields }: MessageShape, target: Target, parent = ''): object {
  const entries = fields.flatMap(({ name, type, kind, message }) => {
    const path = childPath(parent, name);
    if (OMITTED.test(path) || (kind !== 'single' && target.selectsAll)) return [];
    if (kind === 'map')
      return [[name, { [textAt('configs.name', target)]: textAt('configs.value', target) }]];
    if (name === 'acks') return [];
    const value = message === undefined ? scalarAt(path, type, target) : grpcRequest(message, target, path);
    return value === '' ? [] : [[name, kind === 'list' ? [value] : value]];
  });
  return Object.fromEntries(entries) as object;
}

const records = [{ value: Buffer.from('intruder') }];
const configResource = ({ subject, topic, group }: Target) => (subject === 'group' ? { group } : { topic });

/**
 * These calls refuse a request with all fields, because of its alternatives or tokens, before they check any
 * name.
 */
export const writtenRequests: Readonly<Record<string, (target: Target) => object>> = {
  AlterConfig: (target) => ({
    ...configResource(target),
    configs: { [textAt('configs.name', target)]: textAt('configs.value', target) },
  }),
  CommitTransaction: ({ topic, transactionalId }) => ({
    writes: [{ topic, records }],
    sequence: { transactionalId, number: 1 },
  }),
  ConsumeRecords: ({ topic, group }) => ({ join: { group, topics: [topic] } }),
  DescribeConfig: configResource,
  ProcessJobs: ({ topic }) => ({ start: { queue: topic, slots: 1 } }),
  ProduceRecordStream: ({ topic }) => ({ start: { topics: [topic] } }),
  PutRecurringJob: ({ topic }) => ({ queue: topic, name: 'x', cron: '@daily' }),
  ReadRecords: ({ topic }) => ({ topic }),
  ResetConsumerGroup: ({ topic, group }) => ({ topic, group, timestampMs: 0 }),
  WaitForJob: ({ topic }) => ({ queue: topic, id: 'x' }),
  WatchJobs: ({ topic }) => ({ queue: topic }),
};

export function kafkaRequest(
  { shape, rules }: FieldDescription,
  version: number,
  target: Target,
  path = '',
): unknown {
  const isNullable = version >= rules.nullableSince;
  if (shape.type === 'array') {
    // A member owns no partitions when it joins.
    const isOwned = path === '.topicPartitions' && !target.flags;
    if (OMITTED.test(path) || isOwned) return [];
    if (target.selectsAll) return isNullable ? null : [];
    return listOf(kafkaRequest(shape.element, version, target, path));
  }
  if (shape.type !== 'struct') {
    const value = scalarAt(path, shape.type, target);
    return value === '' && isNullable ? null : value;
  }
  if (OMITTED.test(path)) return null;
  return Object.fromEntries(
    Object.entries(shape.fields)
      .filter(([, field]) => version >= field.rules.since && version <= field.rules.until)
      .map(([name, field]) => [name, kafkaRequest(field, version, target, childPath(path, name))]),
  );
}
