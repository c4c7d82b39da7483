// The acknowledged records that one cluster must keep in one partition. A copy of its volumes continues with
// a copy of this history.

export interface AcknowledgedRecord {
  readonly value: string;
  readonly offset: number;
  readonly timestampMs: number;
  /** One of the histories that share the record has deleted it, or has let it expire. */
  isReleased: boolean;
}

export class PartitionHistory {
  /** In the order of their offsets. */
  #kept: AcknowledgedRecord[];
  /** The highest local start of any replica so far. Records from here on are on all disks. */
  diskStart: number;

  constructor(records: readonly AcknowledgedRecord[] = [], diskStart = 0) {
    this.#kept = records.toSorted((one, other) => one.offset - other.offset);
    this.diskStart = diskStart;
  }

  get kept(): readonly AcknowledgedRecord[] {
    return this.#kept;
  }

  copy(): PartitionHistory {
    return new PartitionHistory(this.#kept, this.diskStart);
  }

  add(record: AcknowledgedRecord): void {
    this.#kept.push(record);
  }

  /** From now on, the cluster may delete these records. */
  release(isSelected: (record: AcknowledgedRecord) => boolean): void {
    for (const record of this.#kept) if (isSelected(record)) record.isReleased = true;
    this.#kept = this.#kept.filter((record) => !isSelected(record));
  }
}
