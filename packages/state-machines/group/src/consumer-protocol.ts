// ConsumerProtocolSubscription and ConsumerProtocolAssignment, v0 to v3, which consumers exchange through the
// coordinator. Newer versions are read as v3, since versions only append fields.

import { MalformedRecord, StoredFormat, storedTypes, versionOf } from '@tidemark/codec';
import { type Failure, failure, type PartitionIndex, type TopicPartition } from '@tidemark/core';

const { array, int32, optional, optionalBytes, string, struct } = storedTypes;

const CONSUMER_PROTOCOL_VERSION = 3;

export interface Subscription {
  readonly topics: readonly string[];
  readonly userData: Uint8Array | undefined;
  /** v1: partitions that the member owns. Empty with the eager protocol. */
  readonly ownedPartitions: readonly TopicPartition[];
  /** v2: the generation in which the member received `ownedPartitions`; -1 if unknown. */
  readonly generation: number;
  /** v3: the rack of the member. */
  readonly rack: string | undefined;
}

export interface Assignment {
  readonly partitions: readonly TopicPartition[];
  readonly userData: Uint8Array | undefined;
}

/** Partitions grouped by topic, in order of first occurrence. */
export const topicPartitions = array(struct({ topic: string, indexes: array(int32) })).map<
  readonly TopicPartition[]
>(
  (topics) =>
    topics.flatMap(({ topic, indexes }) =>
      indexes.map((index) => {
        if (index < 0) throw new MalformedRecord(`has the invalid partition ${index}`);
        return { topic, partition: index as PartitionIndex };
      }),
    ),
  (partitions) => {
    const byTopic = new Map<string, number[]>();
    for (const { topic, partition } of partitions) {
      const list = byTopic.get(topic);
      if (list === undefined) byTopic.set(topic, [partition]);
      else list.push(partition);
    }
    return Array.from(byTopic, ([topic, indexes]) => ({ topic, indexes }));
  },
);

const versions = { lastVersion: CONSUMER_PROTOCOL_VERSION, isExtensible: true };
const topicsFormat = new StoredFormat(array(string), versions);
const subscriptionFormat = new StoredFormat(
  struct({
    topics: array(string),
    userData: optionalBytes,
    ownedPartitions: topicPartitions.since(1),
    generation: int32.or(-1).since(2),
    rack: optional(string).since(3),
  }),
  versions,
);
const assignmentFormat = new StoredFormat(
  struct({ partitions: topicPartitions, userData: optionalBytes }),
  versions,
);

export function encodeSubscription(value: Subscription, version = CONSUMER_PROTOCOL_VERSION): Uint8Array {
  return subscriptionFormat.encode(value, version);
}

export type DecodedSubscription = { readonly ok: true; readonly subscription: Subscription } | Failure;

export function decodeSubscription(bytes: Uint8Array): DecodedSubscription {
  return parsed('subscription', bytes, () => ({ ok: true, subscription: subscriptionFormat.decode(bytes) }));
}

export function encodeAssignment(value: Assignment, version = CONSUMER_PROTOCOL_VERSION): Uint8Array {
  return assignmentFormat.encode(value, version);
}

export type DecodedAssignment = { readonly ok: true; readonly assignment: Assignment } | Failure;

/** An empty message is an empty assignment: the leader omitted the member. */
export function decodeAssignment(bytes: Uint8Array): DecodedAssignment {
  if (bytes.length === 0) return { ok: true, assignment: { partitions: [], userData: undefined } };
  return parsed('assignment', bytes, () => ({ ok: true, assignment: assignmentFormat.decode(bytes) }));
}

/** Decodes only the topics, which come first in all versions. Undefined if they cannot be decoded. */
export function subscribedTopics(bytes: Uint8Array): readonly string[] | undefined {
  const decoded = parsed('subscription', bytes, () => ({
    ok: true as const,
    topics: topicsFormat.decode(bytes),
  }));
  return decoded.ok ? decoded.topics : undefined;
}

function parsed<T>(what: string, bytes: Uint8Array, read: () => T): T | Failure {
  try {
    if (versionOf(bytes) < 0) throw new MalformedRecord(`has version ${versionOf(bytes)}`);
    return read();
  } catch (error) {
    if (error instanceof MalformedRecord) {
      return failure('CORRUPT_MESSAGE', `A consumer's ${what} ${error.message}.`);
    }
    throw error;
  }
}
