// The prices that definitions state. A price is an upper bound for the heap that a handler and its response
// take. The transport has already charged the decoded request, and a handler charges record data itself.
// test/integration/memory/prices.test.ts compares the prices with the heap.

import { RESERVED_PARTS, type MemoryAccount, type NodeMemory } from '@tidemark/async';
import type { MetadataImage } from '@tidemark/controller';
import type { TopicId } from '@tidemark/core';

/** What a price can depend on besides the request. */
export interface CostContext {
  readonly memory: NodeMemory;
  readonly metadata: { readonly image: MetadataImage };
  /** Undefined on a node without the broker role. */
  readonly stateMemory?: { readonly usage: { readonly kinds: Readonly<Record<string, number>> } };
}

/** Returns the heap in bytes that is charged from before a handler starts until it has settled. */
export type Cost<Request = unknown> = (request: Request, context: CostContext) => number;

/** The promises, timers and closures of a handler that waits, and a response without lists. */
export const HANDLER_BYTES = 6 * 1024;
/** An entry with a result of its own, including a promise and an error text. */
const RESULT_BYTES = 1536;
/** An entry that is only converted, or whose result is a few numbers. */
export const ITEM_BYTES = 320;
/** The description of a partition with its lists of replicas. */
export const PARTITION_BYTES = 1024;

/**
 * Prices the entries of the lists at the top level of a request with `topBytes`, and nested ones with
 * `nestedBytes`.
 */
export const entriesAt =
  (topBytes: number, nestedBytes = ITEM_BYTES): Cost =>
  (request) =>
    HANDLER_BYTES + listBytes(request as object, topBytes, nestedBytes);

/** The usual price: every entry at the top level of the request gets a result. */
export const perEntry: Cost = entriesAt(RESULT_BYTES);

/** The price of a request whose entries get no result, or a very small one. */
export const perItem: Cost = entriesAt(ITEM_BYTES);

/** The price of a request whose response can have `bytes` for each partition of the cluster. */
export const perClusterPartition =
  (bytes = PARTITION_BYTES): Cost =>
  (request, context) =>
    perEntry(request, context) + bytes * context.metadata.image.partitionCount;

/**
 * The price of a request whose response has up to `bytes` besides the results of its entries, such as a page.
 */
export const withResponseOf =
  (bytes: number): Cost =>
  (request, context) =>
    perEntry(request, context) + bytes;

/**
 * The price of a response that lists all groups or transactional IDs. An entry takes less than a third of the
 * smallest state that it can stand for. The longest list gets all memory for handlers, and so runs alone.
 */
export const listingOf =
  (kind: 'groups' | 'transactions'): Cost =>
  (request, context) => {
    const requestBytes = perEntry(request, context);
    const bytes = requestBytes + Math.ceil((context.stateMemory?.usage.kinds[kind] ?? 0) / 3);
    return Math.max(requestBytes, Math.min(bytes, context.memory.handlers.heap.maxBytes));
  };

/**
 * Charges the lists in one result, if their length is known only once it is built. Returns `result`, or
 * throws THROTTLING_QUOTA_EXCEEDED. Call it before the next result is built.
 */
export function charged<Result extends object>(account: MemoryAccount, result: Result): Result {
  const bytes = listBytes(result, ITEM_BYTES, ITEM_BYTES);
  account.demandOrThrow(bytes, 0, RESERVED_PARTS.call);
  return result;
}

/** The price of a request with records, whose handler charges them itself. */
export const recordsCost: Cost = () => HANDLER_BYTES;

/** The price of describing the named topics, or all of them. */
export const metadataCost: Cost<{
  readonly allTopics: boolean;
  readonly topics: readonly { readonly name: string; readonly topicId: string }[];
}> = ({ allTopics, topics }, { metadata: { image } }) => {
  let partitionCount = allTopics ? image.partitionCount + image.topicCount : 0;
  for (const { name, topicId } of topics)
    partitionCount +=
      (image.topicByName(name) ?? image.topicById(topicId as TopicId))?.partitions.length ?? 0;
  // A topic is described once by its name, its ID and both, however often it is named.
  const describedCount = Math.min(partitionCount, 3 * image.partitionCount);
  return HANDLER_BYTES + topics.length * RESULT_BYTES + describedCount * PARTITION_BYTES;
};

/** The price of the named offsets of a group, or of all its offsets. */
export const offsetsCost: Cost<{
  readonly allPartitions: boolean;
  readonly partitions: readonly unknown[];
}> = ({ allPartitions, partitions }, { metadata }) =>
  HANDLER_BYTES + 512 * (allPartitions ? metadata.image.partitionCount : partitions.length);

/** The price of a response that can list all ACLs, quotas or credentials. */
export const accessListCost =
  (table: 'acls' | 'quotas' | 'scram'): Cost =>
  (request, context) =>
    perEntry(request, context) + ITEM_BYTES * context.metadata.image.access[table].size;

export const aclsCost = accessListCost('acls');

function listBytes(message: object, entryBytes: number, nestedBytes: number): number {
  let bytes = 0;
  for (const name in message) {
    const value = (message as Record<string, unknown>)[name];
    if (!isContainer(value)) continue;
    if (!Array.isArray(value)) {
      bytes += listBytes(value, entryBytes, nestedBytes);
      continue;
    }
    // Numbers in nested lists, such as replicas and offsets, get no objects.
    const areNumbers = typeof value[0] === 'number' && entryBytes === nestedBytes;
    bytes += value.length * (areNumbers ? 32 : entryBytes);
    if (isContainer(value[0]))
      for (const entry of value) bytes += listBytes(entry as object, nestedBytes, nestedBytes);
  }
  return bytes;
}

const isContainer = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !ArrayBuffer.isView(value);
