// Stops the commits of an internal topic between two steps of a protocol, as slow followers would. The next
// cut sees that state, and ends the stall. By chance, few cuts would.

import { FIRST_INTERNAL_PRODUCER_ID, OFFSETS_TOPIC, SCHEDULES_TOPIC } from '@tidemark/core';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import { JOBS, type Stall } from './backup-options.ts';
import { leadersOf } from './stored-cuts.ts';

interface StallRule {
  readonly topic: string;
  /** Called after each commit of any partition. */
  readonly isDue: (world: SimWorld, topic: string, index: number) => boolean;
}

const RULES: Readonly<Record<Stall, StallRule>> = {
  delivery: {
    topic: SCHEDULES_TOPIC,
    isDue: (world, topic, index) =>
      topic === JOBS &&
      leadersOf(world, topic, index).some(({ log, highWatermark }) =>
        log.producers.all.some(
          ({ producerId, batches }) =>
            producerId >= FIRST_INTERNAL_PRODUCER_ID && batches.at(-1)?.baseOffset === highWatermark - 1,
        ),
      ),
  },
  offsets: {
    topic: OFFSETS_TOPIC,
    isDue: ({ hosts }) =>
      hosts
        .flatMap(({ node }) => node?.serving?.node.broker?.transactions.list().transactions ?? [])
        .some(
          ({ transaction: { state, partitions } }) =>
            state === 'PrepareCommit' && partitions.has(OFFSETS_TOPIC),
        ),
  },
};

/** Calls `onStall` once, when the stall has begun. */
export function planStall(world: SimWorld, stall: Stall, onStall: () => void): void {
  const rule = RULES[stall];
  let hasBegun = false;
  world.onCommitted((topic, index) => {
    if (hasBegun || !rule.isDue(world, topic, index)) return;
    hasBegun = true;
    for (let partition = 0; leadersOf(world, rule.topic, partition).length > 0; partition++)
      for (const { leading } of leadersOf(world, rule.topic, partition)) leading!.setFrozen(true);
    onStall();
  });
}
