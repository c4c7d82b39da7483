// Gives each stream its own connection to the cluster, while there is memory for it.

import type { Caller } from '@tidemark/api';
import { TidemarkError, type Clock } from '@tidemark/core';
import type { ClusterAccess, GatewayContext } from './context.ts';

export interface StreamConnection {
  readonly connection: ClusterAccess & { readonly clock: Clock };
  /** Must be called once, when the client in this process is closed. */
  readonly release: () => void;
}

/** Throws the error for the client. */
export function connectStream({ clock, gateway }: GatewayContext, caller: Caller): StreamConnection {
  const { connect, slots } = gateway;
  if (connect === undefined) {
    const text = 'RecordService needs a PEER listener; add PEER://0.0.0.0:9291 to `listeners` of this broker';
    throw new TidemarkError('INVALID_CONFIG', text);
  }
  const namespace = gateway.namespaceOf(caller);
  if (!slots.acquire(namespace)) {
    const cause = slots.isFull
      ? `this broker has ${slots.max} streams of RecordService, as many as record.streams.max.bytes allows`
      : `namespace ${namespace} has its share of the ${slots.max} streams of RecordService that record.streams.max.bytes allows`;
    const text = `${cause}; connect to another broker, or raise the setting`;
    throw new TidemarkError('THROTTLING_QUOTA_EXCEEDED', text);
  }
  return { connection: { ...connect(caller), clock }, release: () => slots.release(namespace) };
}

export const shuttingDownError = (): TidemarkError =>
  new TidemarkError('NETWORK_EXCEPTION', 'this broker is shutting down; connect to another one');
