// The maximum number of array elements in a request. Kafka's clients cannot split a request, so the limit grows with the cluster: a request
// that names every partition always fits.

import { offsetFetch } from '../messages/offset-fetch.ts';
import { MAX_ITEMS } from '../wire/reader.ts';

/** A reassignment has the most elements: the topic, the partition and its replicas. */
const ITEMS_PER_PARTITION = 8;
/** Lag monitors ask for the partitions of all groups at once. The elements are numbers, and the handler lets other requests run in between. */
const MAX_OFFSET_FETCH_ITEMS = 1_000_000;

export function itemLimit(apiKey: number, clusterPartitions: number): number {
  const base = apiKey === offsetFetch.key ? MAX_OFFSET_FETCH_ITEMS : MAX_ITEMS;
  return base + ITEMS_PER_PARTITION * clusterPartitions;
}
