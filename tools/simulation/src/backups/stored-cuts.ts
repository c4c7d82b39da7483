// Checks that each backup in the bucket is one moment of the cluster: there was a time at which all
// partitions had the high watermarks of its cut. A restore would only show the mistakes of one backup, and
// only if they split related records.

import { partitionName, type PartitionIndex } from '@tidemark/core';
import type { Partition } from '@tidemark/replica';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { StoredBackup } from './stored-backup.ts';

interface Advance {
  readonly highWatermark: number;
  /** Its place among the advances of all partitions. */
  readonly order: number;
}

/** The replicas that consider themselves the leader. */
export const leadersOf = (
  { hosts }: Pick<SimWorld, 'hosts'>,
  topic: string,
  index: number,
): readonly Partition[] =>
  hosts.flatMap(({ node }) => {
    const partition = node?.replicas?.partition(topic, index as PartitionIndex);
    return partition?.isLeader === true ? [partition] : [];
  });

export class StoredCuts {
  readonly #world: SimWorld;
  readonly #advances = new Map<string, { readonly name: string; readonly all: Advance[] }>();
  #order = 0;

  /** Call this before the nodes start. */
  constructor(world: SimWorld) {
    this.#world = world;
    world.onCommitted((topic, index) => {
      for (const { topicId, highWatermark } of leadersOf(world, topic, index)) {
        const key = partitionName(topicId, index);
        if (!this.#advances.has(key)) this.#advances.set(key, { name: partitionName(topic, index), all: [] });
        const { all } = this.#advances.get(key)!;
        if (highWatermark > (all.at(-1)?.highWatermark ?? -1))
          all.push({ highWatermark, order: ++this.#order });
      }
    });
  }

  check({ key, partitions }: StoredBackup): void {
    const spans = partitions.flatMap(({ topicId, partition, highWatermark, held }) => {
      const advances = this.#advances.get(partitionName(topicId, partition));
      if (advances === undefined || held !== undefined) return [];
      // The first entry can be late, because a partition is led before its broker lists it.
      const from = advances.all.slice(1).find((each) => each.highWatermark === highWatermark)?.order ?? 0;
      const to = advances.all.find((each) => each.highWatermark > highWatermark)?.order ?? Infinity;
      return { text: `${advances.name} at ${highWatermark}`, from, to };
    });
    for (const early of spans) {
      const late = spans.find(({ from }) => from > early.to);
      if (late !== undefined)
        this.#world.violations.report(
          'inconsistent-cut',
          `${key} has ${early.text}, which had moved on before ${late.text}`,
        );
    }
  }
}
