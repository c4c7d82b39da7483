// Gives an in-process client access to the cluster on behalf of a gRPC caller, and reserves the client's
// memory.

import type { Caller } from '@tidemark/api';
import type { Clock } from '@tidemark/core';
import { clientBytes, type ClientRole } from './client-memory.ts';
import type { ClusterAccess, GatewayContext } from './context.ts';

export interface CallerConnection {
  readonly connection: ClusterAccess & { readonly clock: Clock };
  /** Releases the reserved memory. Call this function once, when the in-process client is closed. */
  readonly release: () => void;
}

/**
 * Reserves memory for a call and its in-process client, and returns the client's connection options. Throws
 * THROTTLING_QUOTA_EXCEEDED if the memory budget is exhausted.
 */
export function connectCaller(context: GatewayContext, caller: Caller, role: ClientRole): CallerConnection {
  const { clock, gateway, streamMemory } = context;
  const release = streamMemory.admit(caller, clientBytes(context, role), role === 'admin' ? 'write' : 'read');
  return { connection: { ...gateway.connect(caller), clock }, release };
}
