// The maximum number of array elements in a request. Kafka's clients cannot split a request, so the limit grows with the cluster: a request
// that names every partition always fits.

import { MAX_ITEMS, type ItemLimit } from '@tidemark/codec';
import { offsetFetch } from '../requests/groups/offset-fetch.ts';

/** A reassignment has the most elements: the topic, the partition and its replicas. */
const ITEMS_PER_PARTITION = 8;
/**
 * Lag monitors request the partitions of all groups at once. The handler works through the partition numbers in slices, so they take a
 * fraction of the memory of a topic or a group.
 */
const OFFSET_FETCH_PARTITION_WEIGHT = 1 / 5;

export function itemLimit(apiKey: number, clusterPartitions: number): ItemLimit {
  return {
    max: MAX_ITEMS + ITEMS_PER_PARTITION * clusterPartitions,
    numberWeight: apiKey === offsetFetch.key ? OFFSET_FETCH_PARTITION_WEIGHT : 1,
  };
}
