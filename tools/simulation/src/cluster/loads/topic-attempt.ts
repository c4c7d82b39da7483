// Attempts once to create a topic. The metadata image shows whether this succeeded.

import type { SimClock } from '../../ports/sim-clock.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';

/** Replicas per partition of these topics. */
export const REPLICAS = 3;
const CREATE_TIMEOUT_MS = 1_000;

/** Calls `next` once, after any answer or a timeout. */
export function attemptTopic(
  clock: SimClock,
  node: SimulatedNode,
  name: string,
  partitions: number,
  next: () => void,
): void {
  let isAnswered = false;
  const answered = (): void => {
    if (!isAnswered) next();
    isAnswered = true;
  };
  clock.after(CREATE_TIMEOUT_MS, answered);
  void node.createTopic(name, partitions, REPLICAS, CREATE_TIMEOUT_MS).then(answered, answered);
}
