// The brokers that clients can reach on this listener.

import type { Broker } from '@tidemark/messages';

interface Cluster {
  readonly brokers?: readonly Broker[];
  readonly controllerId?: number;
}

/** Returns the address of each broker, without brokers that have none for clients. */
export const brokersOf = ({ brokers = [] }: Cluster) =>
  brokers
    .filter(({ port = 0 }) => port !== 0)
    .map(({ id = 0, host = '', port = 0, rack = '', fenced = false }) => ({
      id,
      host,
      port,
      rack: rack === '' ? null : rack,
      isFenced: fenced,
    }));

/**
 * Returns the broker to report as the controller, to which clients send requests that change the cluster.
 * Every broker forwards these requests, so any live broker is returned if clients cannot reach the active
 * controller.
 */
export function controllerFor(cluster: Cluster): number {
  const known = brokersOf(cluster).filter(({ isFenced }) => !isFenced);
  const { controllerId = -1 } = cluster;
  return known.some(({ id }) => id === controllerId) ? controllerId : (known[0]?.id ?? -1);
}
