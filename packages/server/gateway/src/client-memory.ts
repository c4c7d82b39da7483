// What the clients in this process are charged in `StreamMemory` while they are idle, in bytes.

import { STREAM_BYTES } from '@tidemark/api';
import type { GatewayContext } from './context.ts';

const KIB = 1024;
/** Both ends of a stream to another broker. This broker serves about as many such streams as it opens. */
const PEER_STREAM_BYTES = 16 * KIB;

/** What the client of an identity remembers of one queue. */
export const QUEUE_BYTES = 4 * KIB;

const peerStreamsBytes = ({ gateway }: GatewayContext): number =>
  Math.max(0, gateway.brokerCount() - 1) * PEER_STREAM_BYTES;

/** A stream with a consumer of its own. */
export const consumerBytes = (context: GatewayContext): number =>
  STREAM_BYTES + 32 * KIB + peerStreamsBytes(context);

/** A stream with a worker, without the client of its identity. */
export const workerBytes = (context: GatewayContext): number =>
  STREAM_BYTES + 32 * KIB + peerStreamsBytes(context);

/** The client that the calls and workers of one identity share. */
export const callerClientBytes = (context: GatewayContext): number => 32 * KIB + peerStreamsBytes(context);
