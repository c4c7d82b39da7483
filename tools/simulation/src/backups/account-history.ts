// The changes that one cluster has made to the keys of a compacted topic and of its journal, and the values
// that each key may have afterwards. Each key has one writer, which makes one change at a time. Values are
// unique.

import type { CheckerName } from '../cluster/checkers/violations.ts';
import { ACCOUNTS, JOURNAL } from './backup-options.ts';
import type { StoredBackup } from './stored-backup.ts';

/** Null stands for a tombstone, and for a key without records. */
type Value = string | null;
/** The last committed value of each key, by `cellName`. */
export type Table = ReadonlyMap<string, Value>;
type PossibleValues = ReadonlyMap<string, readonly Value[]>;

export interface Change {
  readonly topic: string;
  readonly partition: number;
  readonly key: string;
  readonly value: Value;
  offset?: number;
  /**
   * When the change became certain, by the wall clock. Without this, it may take effect at any time, or
   * never.
   */
  acknowledgedMs?: number;
}

/** Keys with this prefix are written to both topics in one transaction. */
export const TRANSACTIONAL = 'transfer';

export const cellName = (topic: string, key: string): string => `${topic} ${key}`;

export class AccountHistory {
  /** Changes whose transaction the writer aborts are left out. */
  readonly changes: Change[] = [];
  #initial: PossibleValues = new Map();

  restored(source: AccountHistory, backup: StoredBackup): void {
    this.#initial = source.#possibleValues(backup);
  }

  /** Call this before the first change. Later reads and restores must agree with this table. */
  beginWith(table: Table): void {
    this.#initial = new Map([...table].map(([cell, value]) => [cell, [value]]));
  }

  /** The rule that the table breaks, or undefined. */
  check(table: Table): readonly [CheckerName, string] | undefined {
    const possible = this.#possibleValues();
    for (const cell of new Set([...possible.keys(), ...table.keys()])) {
      const [value, allowed] = [table.get(cell) ?? null, possible.get(cell) ?? [null]];
      if (!allowed.includes(value)) {
        const checker = allowed[0] === null ? 'deleted-record-back' : 'lost-write';
        return [checker, `${cell} is ${value}, but must be one of ${JSON.stringify(allowed)}`];
      }
    }
    for (const key of [...table.keys()].map((cell) => cell.split(' ')[1]!)) {
      const [account, entry] = [ACCOUNTS, JOURNAL].map((topic) => table.get(cellName(topic, key)) ?? null);
      if (key.startsWith(TRANSACTIONAL) && account !== entry)
        return ['partial-transaction', `${key} is ${account} in ${ACCOUNTS}, but ${entry} in ${JOURNAL}`];
    }
    return undefined;
  }

  /** In the backup, or else now. The first value of each key is that of its last certain change. */
  #possibleValues(backup?: StoredBackup): PossibleValues {
    const possible = new Map(this.#initial);
    const uncertain: (readonly [string, Value])[] = [];
    for (const { topic, partition, key, value, offset = -1, acknowledgedMs = Infinity } of this.changes) {
      const cut = backup?.partitions.find((each) => each.topic === topic && each.partition === partition);
      if (acknowledgedMs < ((cut ?? backup)?.takenMs ?? Infinity))
        possible.set(cellName(topic, key), [value]);
      else if (offset < (cut?.highWatermark ?? Infinity)) uncertain.push([cellName(topic, key), value]);
    }
    for (const [cell, value] of uncertain) possible.set(cell, [...(possible.get(cell) ?? [null]), value]);
    return possible;
  }
}
