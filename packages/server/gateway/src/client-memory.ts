// The prices of the in-process clients, in bytes of heap. The client library knows no accounts, so the
// gateway charges these amounts for it. Its calls are charged where they are served.
// `make chaos NAME=idle-streams` fails if the heap grows by more than the charges.

import { StreamHeap, type ChargedCall } from '@tidemark/api';
import type { GatewayContext } from './context.ts';

const KIB = 1024;

/** The queue client that all calls and workers with the same caller identity share. */
export const CALLER_CLIENT_BYTES = 32 * KIB;
/** What that client keeps for each queue that it has used. */
export const QUEUE_BYTES = 8 * KIB;
/** The metadata of a partition of a topic that the client uses. */
export const KNOWN_PARTITION_BYTES = 512;
/** The position, the cursor, the assignment and the deliveries of a partition that a stream reads. */
const READ_PARTITION_BYTES = { reader: 384, consumer: 1152 };
/** The requests and responses with which a stream finds its first offset in a partition. */
const STARTING_PARTITION_BYTES = { reader: 768, consumer: 2048 };
/** The calls with which it asks one leader for the starts and the ends of its partitions. */
const STARTING_LEADER_BYTES = 12 * KIB;
/** A stream reads or holds the batches of at most this many partitions, each with a cursor of this size. */
export const MAX_FETCHED_PARTITIONS = 32;
const FETCHED_PARTITION_BYTES = 1536;
/** The name of a topic that a stream reads, and its entries in the subscription. */
export const WATCHED_TOPIC_BYTES = KIB;
/** An entry in the set of partitions that a consumer has paused. */
const PAUSED_PARTITION_BYTES = 64;
/** The retry state of a partition, for a consumer that counts attempts. */
export const RETRY_STATE_BYTES = 512;
/** A report of an attempt, until the broker has responded. */
export const ATTEMPT_REPORT_BYTES = KIB;
/** What all readers of a partition share. */
export const SOURCE_BYTES = KIB;
/** A request for the batches of a partition, until the leader has responded. */
export const LEADER_FETCH_BYTES = 8 * KIB;
/** What a worker keeps for each partition of its queue. */
export const WORKED_PARTITION_BYTES = 2 * KIB;

/** Returns the price of the partitions that a stream reads. */
export const readPartitionsBytes = (role: 'consumer' | 'reader', count: number): number =>
  count * READ_PARTITION_BYTES[role] + Math.min(count, MAX_FETCHED_PARTITIONS) * FETCHED_PARTITION_BYTES;

/** Returns the price of the numbers of paused partitions, by topic. */
export const pausedBytes = (paused: ReadonlyMap<string, ReadonlySet<number>>): number =>
  [...paused.values()].reduce(
    (sum, { size }) => sum + WATCHED_TOPIC_BYTES + size * PAUSED_PARTITION_BYTES,
    0,
  );

/** Returns the price of finding the offsets of `count` partitions. */
export const startingBytes = (role: 'consumer' | 'reader', count: number, brokerCount: number): number =>
  count * STARTING_PARTITION_BYTES[role] + Math.min(count, brokerCount) * STARTING_LEADER_BYTES;

/** The price of each kind of client: a fixed one, and one for each other broker to which it may connect. */
const PRICES = {
  admin: { bytes: 24 * KIB, brokerBytes: 8 * KIB },
  watcher: { bytes: 8 * KIB, brokerBytes: 0 },
  reader: { bytes: 4 * KIB, brokerBytes: 0 },
  consumer: { bytes: 32 * KIB, brokerBytes: 0 },
  worker: { bytes: 62 * KIB, brokerBytes: 8 * KIB },
};

export type ClientRole = keyof typeof PRICES;

/** Charges an in-process client to `call`, until the result is closed. Throws THROTTLING_QUOTA_EXCEEDED. */
export function chargeClient(
  { gateway, memoryShares }: GatewayContext,
  call: ChargedCall,
  role: ClientRole,
): StreamHeap {
  const { bytes, brokerBytes } = PRICES[role];
  const price = bytes + Math.max(0, gateway.brokerCount() - 1) * brokerBytes;
  return new StreamHeap(memoryShares, call, role === 'admin' ? 'write' : 'read', price);
}
