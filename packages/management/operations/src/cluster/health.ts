// The health of the cluster, with the brokers that are drained.
import type { Admin, ClusterHealth } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';

export interface HealthWithDrained extends ClusterHealth {
  /** Brokers that an operator has drained. They are no problem, but easily forgotten. */
  readonly drainedBrokers: readonly number[];
}

export async function healthWithDrained(admin: Admin, timeoutMs: number): Promise<HealthWithDrained> {
  const [health, nodes] = await Promise.all([
    admin.cluster.health({ timeoutMs }),
    admin.cluster.describe({ timeoutMs, allowStale: true }).then(
      (cluster) => cluster.nodes,
      (error: unknown) => {
        // The health report is still useful without the list of drained brokers, so the error is ignored.
        if (error instanceof TidemarkError) return [];
        throw error;
      },
    ),
  ]);
  return { ...health, drainedBrokers: nodes.filter(({ drained }) => drained).map(({ id }) => id) };
}
