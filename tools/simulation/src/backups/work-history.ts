// What applications were told by clusters that succeed each other, and what a restored one owes them. Each
// input has a unique ID, and its handler writes that ID to `EFFECTS` in the transaction that finishes it.

import type { RestoredCluster } from '@tidemark/client/admin';
import type { CheckerName, ReportViolation } from '../cluster/checkers/violations.ts';
import { EFFECTS, JOBS, WORK_TOPICS } from './backup-options.ts';
import { oldestMoment, type StoredBackup } from './stored-backup.ts';

/** Inputs that are stored together or not at all. */
export interface Write {
  readonly ids: readonly string[];
  /** By the wall clock. */
  acknowledgedMs?: number;
  /** Of a job that was added outside of a transaction. */
  position?: { readonly partition: number; readonly offset: number };
}

/** The view of one cluster. */
export class WorkHistory {
  readonly writes: Write[] = [];
  readonly #predecessor: WorkHistory | undefined;
  readonly #report: ReportViolation;
  readonly #inputs = new Set<string>();
  /** When each effect was read, by the wall clock. */
  readonly #effects = new Map<string, number>();
  /** The inputs that the backup must have, and those of them that were finished. */
  #owed: readonly string[] = [];
  #finished: ReadonlySet<string> = new Set();

  constructor(predecessor: WorkHistory | undefined, report: ReportViolation) {
    this.#predecessor = predecessor;
    this.#report = report;
  }

  restored(source: WorkHistory, backup: StoredBackup): void {
    const takenMs = oldestMoment(backup, WORK_TOPICS);
    const isOwed = ({ acknowledgedMs = Infinity }: Write): boolean => acknowledgedMs < takenMs;
    const finished = [...source.#effects].filter(([, readMs]) => readMs < takenMs).map(([id]) => id);
    this.#owed = [...source.#owed, ...finished, ...source.writes.filter(isOwed).flatMap(({ ids }) => ids)];
    this.#finished = new Set([...source.#finished, ...finished]);
  }

  /**
   * A tiered queue also owes the jobs that were uploaded after the backup, as far as the report promises. The
   * last offsets of a restored copy are new: they have a marker for each transaction that was committing.
   */
  reported(source: WorkHistory, backup: StoredBackup, { topics }: RestoredCluster): void {
    const ends = topics
      .find(({ topic }) => topic === JOBS)
      ?.partitions.map(({ partition, endOffset }) => {
        const cut = backup.partitions.find((each) => each.topic === JOBS && each.partition === partition);
        const open = cut?.copy === undefined ? [] : cut.open;
        return endOffset - open.filter(({ outcome }) => outcome === 'committing').length;
      });
    const isPromised = ({ position }: Write): boolean =>
      position !== undefined && position.offset < (ends?.[position.partition] ?? 0);
    this.#owed = [...this.#owed, ...source.writes.filter(isPromised).flatMap(({ ids }) => ids)];
  }

  started(id: string): void {
    if (this.#finished.has(id))
      this.#report('finished-record-delivered', `${id} was finished before the backup, and runs again`);
  }

  /** A committed record. A job that was resent is read twice. */
  read(topic: string, id: string, nowMs: number): void {
    if (topic !== EFFECTS) this.#inputs.add(id);
    else if (this.#effects.has(id)) this.#report('effect-repeated', `${id} has its effect twice`);
    else this.#effects.set(id, nowMs);
    if (topic !== EFFECTS || !id.startsWith('parent')) return;
    // `job.children()` cannot show this, because it reads the same event log that has released the parent.
    const late = ['left', 'right']
      .map((kind) => id.replace('parent', kind))
      .find((each) => !this.#effects.has(each));
    if (late !== undefined) this.#report('parent-ready-early', `${id} has its effect before ${late}`);
  }

  /** A rule that does not hold yet, or undefined. */
  get missing(): readonly [CheckerName, string] | undefined {
    const isRead = (id: string): boolean => this.#inputs.has(id);
    const acknowledged = this.writes.filter(({ acknowledgedMs }) => acknowledgedMs !== undefined);
    const lost = [...this.#owed, ...acknowledged.flatMap(({ ids }) => ids)].find((id) => !isRead(id));
    const skipped = [...this.#inputs].find((id) => !this.#effects.has(id));
    const baseless = [...this.#effects.keys()].find((id) => !isRead(id));
    const partial = this.#allWrites.find(({ ids }) => ids.some(isRead) && !ids.every(isRead));
    if (skipped !== undefined) return ['input-skipped', `${skipped} is in its topic, but has no effect`];
    if (lost !== undefined) return ['lost-write', `${lost} was acknowledged, but is not in its topic`];
    if (baseless !== undefined) return ['partial-transaction', `${baseless} has an effect, but no input`];
    return partial && ['partial-transaction', `only some of ${partial.ids.join(', ')} exist`];
  }

  get #allWrites(): readonly Write[] {
    return [...(this.#predecessor === undefined ? [] : this.#predecessor.#allWrites), ...this.writes];
  }
}
