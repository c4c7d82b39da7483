// Connects a client in this process to the cluster for a caller, while there is memory for it.

import type { Caller, MemoryUse } from '@tidemark/api';
import { TidemarkError, type Clock } from '@tidemark/core';
import type { ClusterAccess, GatewayContext } from './context.ts';
import { MEMORY_PER_STREAM_BYTES } from './gateway-memory.ts';

export interface CallerConnection {
  readonly connection: ClusterAccess & { readonly clock: Clock };
  /** Must be called once, when the client in this process is closed. */
  readonly release: () => void;
}

/** Throws the error for the caller. */
export function connectCaller(
  { clock, gateway, streamMemory }: GatewayContext,
  caller: Caller,
  use: MemoryUse = 'read',
): CallerConnection {
  const { connect } = gateway;
  if (connect === undefined) {
    const text = 'this service needs a PEER listener; add PEER://0.0.0.0:9291 to `listeners` of this broker';
    throw new TidemarkError('INVALID_CONFIG', text);
  }
  const release = streamMemory.admit(caller, MEMORY_PER_STREAM_BYTES, use);
  return { connection: { ...connect(caller), clock }, release };
}

/** How much data each broker may send ahead to one stream, in bytes. */
export const fetchBytesPerBroker = ({ gateway }: GatewayContext): number =>
  Math.ceil(MEMORY_PER_STREAM_BYTES / 2 / Math.max(1, gateway.brokerCount()));

export const shuttingDownError = (): TidemarkError =>
  new TidemarkError('NETWORK_EXCEPTION', 'this broker is shutting down; connect to another one');
