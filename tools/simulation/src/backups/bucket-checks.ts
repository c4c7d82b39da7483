// Checks all backups of one cluster while they are in the bucket, because only the last one is restored.

import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import { manifestKeys, readStoredBackup, type StoredBackup } from './stored-backup.ts';
import { leadersOf, StoredCuts } from './stored-cuts.ts';

export class BucketChecks {
  /** The latest backup of this cluster that `check` has seen. */
  latest: StoredBackup | undefined;
  readonly #world: SimWorld;
  readonly #cuts: StoredCuts;
  readonly #inherited: ReadonlySet<string>;
  readonly #backups = new Map<string, StoredBackup>();

  /** Call this before the nodes start. */
  constructor(world: SimWorld) {
    this.#world = world;
    this.#cuts = new StoredCuts(world);
    this.#inherited = new Set(manifestKeys(world.objectStore.bucket));
  }

  get takenMs(): number {
    return this.latest?.takenMs ?? -Infinity;
  }

  /**
   * A backup needs all its objects in its own history, because the operator deletes those of lost clusters.
   */
  check(): void {
    const {
      objectStore: { bucket },
      violations,
    } = this.#world;
    for (const key of manifestKeys(bucket).filter((each) => !this.#inherited.has(each))) {
      const { objects, history } = this.#backups.get(key) ?? this.#add(readStoredBackup(bucket, key));
      const missing = objects.find((each) => !each.startsWith(history) || bucket.get(each) === undefined);
      if (missing !== undefined) violations.report('remote-object-missing', `${key} needs ${missing}`);
    }
  }

  /**
   * For an idle cluster, names what the bucket must still give up: one of `oldKeys` that the latest backup
   * does not need, or a copy that is larger than its log.
   */
  findExcess(oldKeys: readonly string[]): string | undefined {
    if (this.latest === undefined) return undefined;
    const { history, objects, partitions } = this.latest;
    const { bucket } = this.#world.objectStore;
    for (const { topic, topicId, partition } of partitions) {
      const chunks = objects.filter(
        (key) => key.includes(`/${topicId}/${partition}/`) && key.endsWith('.log'),
      );
      const copiedBytes = chunks.reduce((sum, key) => sum + (bucket.get(key)?.length ?? 0), 0);
      const logBytes = leadersOf(this.#world, topic, partition)[0]?.localLog.sizeBytes ?? 0;
      if (copiedBytes > logBytes)
        return `${copiedBytes} bytes of ${topic}-${partition}, whose log has ${logBytes}`;
    }
    return oldKeys.find(
      (key) => key.startsWith(history) && bucket.get(key) !== undefined && !objects.includes(key),
    );
  }

  #add(backup: StoredBackup): StoredBackup {
    this.#backups.set(backup.key, backup);
    this.#cuts.check(backup);
    if (backup.takenMs < this.takenMs) return backup;
    // A broker can crash after it has written a manifest. That backup was never confirmed, so later ones
    // ignore it.
    const registered = this.#world.furthest()?.serving?.node.metadata.image.backups() ?? [];
    const confirmed = registered.findLast(
      ({ prefix, isComplete }) => isComplete && `${prefix}manifest` < backup.key,
    );
    const previous = confirmed && this.#backups.get(`${confirmed.prefix}manifest`);
    for (const { topic, topicId, partition, highWatermark } of backup.partitions) {
      const before = previous?.partitions.find(
        (each) => each.topicId === topicId && each.partition === partition,
      );
      if (before !== undefined && highWatermark < before.highWatermark) {
        const what = `${backup.key} takes ${topic}-${partition} back from ${before.highWatermark} to ${highWatermark}`;
        this.#world.violations.report('lost-write', what);
      }
    }
    this.latest = backup;
    return backup;
  }
}
