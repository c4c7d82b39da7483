// Estimates how many bytes each kind of in-process client occupies while idle. The gateway charges these
// amounts to the `StreamMemory` budget. `make chaos NAME=idle-streams` compares them with the real heap
// usage.

import { STREAM_BYTES } from '@tidemark/api';
import type { GatewayContext } from './context.ts';

const KIB = 1024;
/**
 * Memory of one stream between two brokers. The estimate covers both ends, because a broker serves about as
 * many of these streams as it opens.
 */
const PEER_STREAM_BYTES = 16 * KIB;

/** Memory that a shared queue client keeps for each queue that it has used. */
export const QUEUE_BYTES = 8 * KIB;
/** Memory of the queue client that all calls and workers with the same caller identity share. */
export const CALLER_CLIENT_BYTES = 64 * KIB;
/** Memory of a WatchJobs or WaitForJob stream. The shared queue client is charged separately. */
export const WATCHER_BYTES = STREAM_BYTES + 8 * KIB;

const ROLE_BYTES = { admin: 16 * KIB, reader: 40 * KIB, consumer: 88 * KIB, worker: 64 * KIB };

export type ClientRole = keyof typeof ROLE_BYTES;

/**
 * Returns the estimated memory of a call or stream with its in-process client, assuming that the client opens
 * a stream to every other broker.
 */
export const clientBytes = ({ gateway }: GatewayContext, role: ClientRole): number =>
  STREAM_BYTES + ROLE_BYTES[role] + Math.max(0, gateway.brokerCount() - 1) * PEER_STREAM_BYTES;
