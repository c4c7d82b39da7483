// Attempts once to create a topic. The metadata image shows whether this succeeded.

import type { SimClock } from '../../ports/sim-clock.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';

/** Replicas per partition of these topics. */
export const REPLICATION_FACTOR = 3;
const CREATE_TIMEOUT_MS = 1_000;

/** Calls `next` once, after any response or a timeout. */
export function tryCreateTopic(
  clock: SimClock,
  node: SimulatedNode,
  name: string,
  partitions: number,
  next: () => void,
): void {
  let hasResponse = false;
  const onResponse = (): void => {
    if (!hasResponse) next();
    hasResponse = true;
  };
  clock.after(CREATE_TIMEOUT_MS, onResponse);
  void node.createTopic(name, partitions, REPLICATION_FACTOR, CREATE_TIMEOUT_MS).then(onResponse, onResponse);
}
