// Connects a client in this process to the cluster for a caller, while there is memory for it.

import type { Caller } from '@tidemark/api';
import type { Clock } from '@tidemark/core';
import { clientBytes, type ClientRole } from './client-memory.ts';
import type { ClusterAccess, GatewayContext } from './context.ts';

export interface CallerConnection {
  readonly connection: ClusterAccess & { readonly clock: Clock };
  /** Must be called once, when the client in this process is closed. */
  readonly release: () => void;
}

/** Admits a stream and its client. Throws the error for the caller. */
export function connectCaller(context: GatewayContext, caller: Caller, role: ClientRole): CallerConnection {
  const { clock, gateway, streamMemory } = context;
  const release = streamMemory.admit(caller, clientBytes(context, role), role === 'admin' ? 'write' : 'read');
  return { connection: { ...gateway.connect(caller), clock }, release };
}
