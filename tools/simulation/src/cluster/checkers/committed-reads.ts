// Checks that a leader has committed a record before a consumer gets it. A comparison with the final log
// finds an early read only if the record is lost afterwards, which is rare for a record that a follower has.

import { partitionName, type PartitionIndex } from '@tidemark/core';
import type { SimWorld } from '../nodes/sim-world.ts';

/** For topics that are not created again. */
export class CommittedReads {
  readonly #world: SimWorld;
  /** The largest high watermark of any leader, by partition name. */
  readonly #committed = new Map<string, number>();

  constructor(world: SimWorld) {
    this.#world = world;
    world.onCommitted((topic, partition) => this.#update(topic, partition));
  }

  read(reader: string, topic: string, partition: number, offset: number): void {
    const name = partitionName(topic, partition);
    if (offset < (this.#committed.get(name) ?? 0)) return;
    const end = this.#update(topic, partition);
    if (offset < end) return;
    this.#world.violations.report(
      'precommitted-read',
      `${name}: ${reader} got offset ${offset}, but the high watermark is ${end}`,
    );
  }

  #update(topic: string, partition: number): number {
    const name = partitionName(topic, partition);
    let end = this.#committed.get(name) ?? 0;
    for (const { node } of this.#world.hosts) {
      const leading = node?.replicas?.partition(topic, partition as PartitionIndex)?.leading;
      end = Math.max(end, leading?.highWatermark ?? 0);
    }
    this.#committed.set(name, end);
    return end;
  }
}
