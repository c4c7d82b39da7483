// Checks that each backup in the bucket is one moment of the cluster: there was a time at which all partitions had the high watermarks of its cut.
// A restore would only show the mistakes of one backup, and only if they split related records.

import { backupManifestCodec, type BackupManifest } from '@tidemark/backup';
import { partitionName, type PartitionIndex } from '@tidemark/core';
import type { Partition } from '@tidemark/replica';
import { decodeObject } from '@tidemark/tiering';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';

interface Advance {
  readonly highWatermark: number;
  /** Its place among the advances of all partitions. */
  readonly order: number;
}

/** The replicas that consider themselves the leader. */
export const leadersOf = ({ hosts }: SimWorld, topic: string, index: number): readonly Partition[] =>
  hosts.flatMap(({ node }) => {
    const partition = node?.replicas?.partition(topic, index as PartitionIndex);
    return partition?.isLeader === true ? [partition] : [];
  });

export class StoredCuts {
  /** The moment of the latest backup of this cluster that `check` has seen, by the wall clock. */
  takenMs = -Infinity;
  readonly #world: SimWorld;
  readonly #advances = new Map<string, { readonly name: string; readonly all: Advance[] }>();
  readonly #known: Set<string>;
  #order = 0;

  /** Call this before the nodes start. */
  constructor(world: SimWorld) {
    this.#world = world;
    this.#known = new Set(this.#manifests);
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

  /** Whether the bucket has a backup of any cluster. */
  get hasBackup(): boolean {
    return this.#manifests.length > 0;
  }

  /** Checks the backups that are new since the last call. */
  check(): void {
    for (const key of this.#manifests.filter((each) => !this.#known.has(each))) {
      this.#known.add(key);
      const manifest = decodeObject(backupManifestCodec, this.#world.objectStore.bucket.get(key)!);
      this.takenMs = Math.max(this.takenMs, manifest.takenMs);
      this.#checkCut(key, manifest);
    }
  }

  #checkCut(key: string, { partitions }: BackupManifest): void {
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

  get #manifests(): readonly string[] {
    return this.#world.objectStore.bucket.keys().filter((key) => key.endsWith('/manifest'));
  }
}
