// Connects a client in this process to the cluster for a caller, while there is memory for it.

import type { Caller, MemoryUse } from '@tidemark/api';
import { TidemarkError, type Clock } from '@tidemark/core';
import { consumerBytes } from './client-memory.ts';
import type { ClusterAccess, GatewayContext } from './context.ts';
import { MEMORY_PER_STREAM_BYTES } from './gateway-memory.ts';

export interface CallerConnection {
  readonly connection: ClusterAccess & { readonly clock: Clock };
  /** Must be called once, when the client in this process is closed. */
  readonly release: () => void;
}

/** Admits a stream and its client. Throws the error for the caller. */
export function connectCaller(
  context: GatewayContext,
  caller: Caller,
  use: MemoryUse = 'read',
): CallerConnection {
  const { clock, gateway, streamMemory } = context;
  const release = streamMemory.admit(caller, consumerBytes(context), use);
  return { connection: { ...gateway.connect(caller), clock }, release };
}

/** How much data each broker may send ahead to one stream, in bytes. */
export const fetchBytesPerBroker = ({ gateway }: GatewayContext): number =>
  Math.ceil(MEMORY_PER_STREAM_BYTES / 2 / Math.max(1, gateway.brokerCount()));

export const shuttingDownError = (): TidemarkError =>
  new TidemarkError('NETWORK_EXCEPTION', 'this broker is shutting down; connect to another one');
