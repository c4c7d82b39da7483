// Chooses which of the node's `entryLimits` applies to an API of Kafka. The entries of its requests are the
// elements of their arrays.

import type { EntryLimit } from '@tidemark/codec';
import type { EntryLimits } from '@tidemark/net';
import { alterPartitionReassignments } from '../requests/admin/alter-partition-reassignments.ts';
import { createPartitions } from '../requests/admin/create-partitions.ts';
import { createTopics } from '../requests/admin/create-topics.ts';
import { consumerGroupHeartbeat } from '../requests/groups/consumer-group-heartbeat.ts';
import { offsetFetch } from '../requests/groups/offset-fetch.ts';
import { shareAcknowledge } from '../requests/share/share-acknowledge.ts';
import { shareFetch } from '../requests/share/share-fetch.ts';

/** In these APIs, most elements get no result or a very small one, and ordinary clients send many of them. */
const WITH_CHEAP_ELEMENTS: ReadonlySet<number> = new Set([
  consumerGroupHeartbeat.key,
  offsetFetch.key,
  shareAcknowledge.key,
  shareFetch.key,
]);
/** In other APIs, a number is usually a partition that gets its own result, so it counts as one element. */
const NUMBER_WEIGHTS: ReadonlyMap<number, number> = new Map([
  // Lag monitors request the partitions of all groups at once, and the handler processes them in slices.
  [offsetFetch.key, 1 / 5],
  // These numbers are the brokers of replicas.
  [alterPartitionReassignments.key, 1 / 8],
  [createPartitions.key, 1 / 8],
  [createTopics.key, 1 / 8],
]);

export function apiEntryLimit(apiKey: number, { answered, total }: EntryLimits): EntryLimit {
  return {
    max: WITH_CHEAP_ELEMENTS.has(apiKey) ? total : answered,
    numberWeight: NUMBER_WEIGHTS.get(apiKey) ?? 1,
  };
}
