// What the clients in this process are charged in `StreamMemory` while they are idle, in bytes.
// `make chaos NAME=idle-streams` compares these charges with the heap.

import { STREAM_BYTES } from '@tidemark/api';
import type { GatewayContext } from './context.ts';

const KIB = 1024;
/** Both ends of a stream to another broker. This broker serves about as many such streams as it opens. */
const PEER_STREAM_BYTES = 16 * KIB;

/** What the client of an identity remembers of one queue. */
export const QUEUE_BYTES = 8 * KIB;
/** The client that the calls and workers of one identity share. */
export const CALLER_CLIENT_BYTES = 64 * KIB;
/** A stream of WatchJobs or WaitForJob, without the client of its identity. */
export const WATCHER_BYTES = STREAM_BYTES + 8 * KIB;

const ROLE_BYTES = { admin: 16 * KIB, reader: 40 * KIB, consumer: 88 * KIB, worker: 64 * KIB };

export type ClientRole = keyof typeof ROLE_BYTES;

/** A call or stream with its client, which may have a stream to each other broker. */
export const clientBytes = ({ gateway }: GatewayContext, role: ClientRole): number =>
  STREAM_BYTES + ROLE_BYTES[role] + Math.max(0, gateway.brokerCount() - 1) * PEER_STREAM_BYTES;
