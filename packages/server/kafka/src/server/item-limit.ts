// The maximum number of array elements in a request. Kafka's clients cannot split a request, so the limit
// grows with the cluster: a request that names every partition always fits.

import { MAX_ITEMS, type ItemLimit } from '@tidemark/codec';
import { offsetFetch } from '../requests/groups/offset-fetch.ts';

/**
 * Array elements allowed per partition of the cluster. The value is sized for a reassignment, which needs the
 * most: the topic, the partition and its replicas.
 */
const ITEMS_PER_PARTITION = 8;
/**
 * A partition number in OffsetFetch counts as only this fraction of an element, because lag monitors request
 * the partitions of all groups at once. The handler processes the numbers in slices, so each needs far less
 * memory than a topic or a group.
 */
const OFFSET_FETCH_PARTITION_WEIGHT = 1 / 5;

export function itemLimit(apiKey: number, clusterPartitions: number): ItemLimit {
  return {
    max: MAX_ITEMS + ITEMS_PER_PARTITION * clusterPartitions,
    numberWeight: apiKey === offsetFetch.key ? OFFSET_FETCH_PARTITION_WEIGHT : 1,
  };
}
