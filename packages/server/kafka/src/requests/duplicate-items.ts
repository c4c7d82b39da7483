// Kafka accepts most requests that name a partition or group twice, but the `api` package rejects duplicates.
// Handlers use these helpers to pass each item to `api` only once.

/**
 * A response has at most this many repeated results. Without a limit, a small request could ask for the same
 * large result again and again.
 */
const MAX_REPEATS = 16;

export const partitionKey = (topicPartition: {
  topic?: string;
  topicId?: string;
  partition: number;
}): string => `${topicPartition.topicId || topicPartition.topic}/${topicPartition.partition}`;

/**
 * Keeps the last item with each key, at the position of the first. For APIs in which Kafka returns one result
 * for each key.
 */
export const dedupeKeepingLast = <Item>(items: readonly Item[], itemKey: (item: Item) => string): Item[] => [
  ...new Map(items.map((item) => [itemKey(item), item])).values(),
];

export interface DedupedItems<Item> {
  readonly items: Item[];
  /** Takes one result for each of `items`, and returns one for each item of the request. */
  repeat<Result>(results: readonly Result[]): Result[];
}

/**
 * Removes duplicates from a request and remembers their positions. Used for APIs in which Kafka returns one
 * result for every occurrence of an item.
 */
export function dedupeItems<Item>(
  requested: readonly Item[],
  itemKey: (item: Item) => string,
): DedupedItems<Item> {
  const items: Item[] = [];
  const positions = new Map<string, number>();
  const order: number[] = [];
  for (const item of requested) {
    const key = itemKey(item);
    const known = positions.get(key);
    if (known === undefined) {
      positions.set(key, items.length);
      order.push(items.push(item) - 1);
    } else if (order.length - items.length < MAX_REPEATS) order.push(known);
  }
  return { items, repeat: (results) => order.filter((at) => at < results.length).map((at) => results[at]!) };
}
