// Compacts consecutive records of an internal topic in memory, as the log cleaner does on the disk.

import type { StateRecord } from '../backup-format.ts';

/** What a record takes in memory, apart from its key and value. */
const OVERHEAD_BYTES = 256;

export const estimateRecordBytes = ({ key, value }: StateRecord): number =>
  OVERHEAD_BYTES + 2 * key.length + (value?.length ?? 0);

export class LatestRecords {
  /** An estimate of the memory in use. */
  sizeBytes = 0;
  readonly #records = new Map<string, StateRecord>();
  #isFirst: boolean;

  /**
   * Set `isFirst` if the records begin at the start of the log. Tombstones can then be dropped, because there
   * are no earlier records for them to delete.
   */
  constructor(isFirst: boolean) {
    this.#isFirst = isFirst;
  }

  /** Stores a copy of the record, replacing any earlier record with the same key. */
  add({ key, value }: StateRecord): void {
    let name = '';
    for (const byte of key) name += String.fromCharCode(byte);
    const replaced = this.#records.get(name);
    if (replaced !== undefined) this.sizeBytes -= estimateRecordBytes(replaced);
    // Delete the key before setting it, because a Map would otherwise keep the new record at the old record's
    // position, out of log order.
    this.#records.delete(name);
    if (value === null && this.#isFirst) return;
    const record = { key: replaced?.key ?? new Uint8Array(key), value: value && new Uint8Array(value) };
    this.#records.set(name, record);
    this.sizeBytes += estimateRecordBytes(record);
  }

  /** Returns the last record of each key in log order, and empties the buffer. */
  take(): readonly StateRecord[] {
    const records = [...this.#records.values()];
    this.#records.clear();
    this.sizeBytes = 0;
    this.#isFirst &&= records.length === 0;
    return records;
  }
}

/** Like `LatestRecords`, but it also keeps the records that later ones replace. */
export class AllRecords {
  sizeBytes = 0;
  readonly #records: StateRecord[] = [];

  add(record: StateRecord): void {
    this.#records.push({
      key: new Uint8Array(record.key),
      value: record.value && new Uint8Array(record.value),
    });
    this.sizeBytes += estimateRecordBytes(record);
  }

  take(): readonly StateRecord[] {
    this.sizeBytes = 0;
    return this.#records.splice(0);
  }
}
