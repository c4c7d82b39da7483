// Keeps the jobs, events and dead letters in the bucket that were still needed at the moment of the latest backup. A restore rolls back what
// became of them, so it must find them again. Contract: a broker that has not seen that moment keeps everything until the next backup.

import { OffsetSet, type Offset } from '@tidemark/core';
import type { Partition, RecordRemovalKind, RetentionHolder } from '@tidemark/replica';
import type { BackupContext } from '../backup-context.ts';

interface Floors {
  /** For the latest backup in which nothing is held back. */
  readonly current: OffsetSet;
  /** For the first backup that begins after `previousMs`. */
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

  /** Call this at the moment of a cut. */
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
