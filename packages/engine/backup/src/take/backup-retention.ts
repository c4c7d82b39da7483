// Keeps the retention of tiered storage from deleting jobs, job events and dead letters that were still
// needed when the latest backup was taken. A restore returns the jobs to their state at that moment, so it
// needs their records even if they have finished since.
//
// A broker that did not lead the partition at that moment does not know which records were needed, and keeps
// all of them until the next backup.

import { OffsetSet, type Offset } from '@tidemark/core';
import type { Partition, RecordRemovalKind, RetentionHolder } from '@tidemark/replica';
import type { BackupContext } from '../backup-context.ts';

interface Floors {
  /**
   * The offsets needed by the latest whole backup (one taken with no partition offline) as of this entry's
   * creation.
   */
  readonly current: OffsetSet;
  /**
   * The offsets needed by the backup that was being taken when this entry was created. They replace `current`
   * once a whole backup that started after `previousMs` is complete.
   */
  readonly next: OffsetSet;
  readonly previousMs: number;
}

export class BackupRetention implements RetentionHolder {
  readonly name = 'the latest backup of the cluster';
  readonly #context: BackupContext;
  readonly #floors = new WeakMap<Partition, Floors>();
  #isAskingOthers = false;

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /**
   * Records which offsets of the partition are needed right now. Call this method while commits are frozen
   * for a backup. `previousMs` is the start time of the previous backup.
   */
  hold(partition: Partition, previousMs: number): void {
    if (!this.#appliesTo(partition)) return;
    this.#isAskingOthers = true;
    const next = this.#context.replicas.floors.needed(partition, 'remoteRetention');
    this.#isAskingOthers = false;
    this.#floors.set(partition, { current: this.#neededByLatest(partition), next, previousMs });
  }

  neededFrom(partition: Partition, _from: Offset, removal: RecordRemovalKind): number {
    return this.needed(partition, removal).first;
  }

  needed(partition: Partition, removal: RecordRemovalKind): OffsetSet {
    if (removal !== 'remoteRetention' || this.#isAskingOthers || !this.#appliesTo(partition))
      return OffsetSet.EMPTY;
    if (this.#context.metadata.image.latestBackup !== undefined) return this.#neededByLatest(partition);
    return this.#floors.get(partition)?.next ?? OffsetSet.EMPTY;
  }

  #neededByLatest(partition: Partition): OffsetSet {
    const floors = this.#floors.get(partition);
    if (floors === undefined) return OffsetSet.allFrom(partition.log.logStartOffset);
    const latestMs = this.#context.metadata.image.latestWholeBackup?.startedMs ?? 0;
    return latestMs > floors.previousMs ? floors.next : floors.current;
  }

  #appliesTo({ log, settings, topic }: Partition): boolean {
    if (log.remote === undefined) return false;
    return (
      settings.retentionGroups.length > 0 || this.#context.metadata.image.queueOwning(topic) !== undefined
    );
  }
}
