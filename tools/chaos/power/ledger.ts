// Remembers the records that were sent to one topic and their receipts, and compares the topic with them.
import { randomBytes } from 'node:crypto';
import type { Receipt } from '@tidemark/client';

export interface StoredRecord {
  readonly partition: number;
  readonly offset: number;
  readonly keyBytes: Uint8Array | null;
  readonly valueBytes: Uint8Array | null;
}

export interface Entry {
  readonly key: string;
  /** Identifies the record within the run, and is the beginning of its value. */
  readonly id: number;
  readonly sizeBytes: number;
  receipt?: Pick<Receipt, 'partition' | 'offset'>;
}

const ID_BYTES = 4;
const FILLER_STARTS = 65_521;
/** Values are slices of this, so they need not be stored. It limits their size. */
const FILLER = randomBytes(2 ** 20 + FILLER_STARTS);

export function valueOf({ id, sizeBytes }: Entry): Buffer {
  const value = Buffer.allocUnsafe(sizeBytes);
  value.writeUInt32BE(id);
  FILLER.copy(value, ID_BYTES, id % FILLER_STARTS);
  return value;
}

export class Ledger {
  readonly #isCompacted: boolean;
  readonly #entries = new Map<number, Entry>();

  constructor(isCompacted: boolean) {
    this.#isCompacted = isCompacted;
  }

  add(entry: Entry): void {
    this.#entries.set(entry.id, entry);
  }

  /**
   * Returns one line for each kind of difference to `stored`, which is the whole topic. A record without a
   * receipt may be absent, and so may one that compaction can have replaced with a later one.
   */
  compare(stored: Iterable<StoredRecord>): string[] {
    const problems = new Map<string, string[]>();
    const report = (kind: string, { partition, offset }: NonNullable<Entry['receipt']>): void => {
      if (!problems.has(kind)) problems.set(kind, []);
      problems.get(kind)!.push(`offset ${offset} of partition ${partition}`);
    };
    const seen = new Set<Entry>();
    const lastOffsetOfKey = new Map<string, number>();
    for (const record of stored) {
      const value = bufferOf(record.valueBytes);
      const entry = value.length < ID_BYTES ? undefined : this.#entries.get(value.readUInt32BE());
      if (entry === undefined) {
        report('never sent to this topic', record);
        continue;
      }
      const { partition, offset } = entry.receipt ?? record;
      if (seen.has(entry)) report('repeated', record);
      else if (partition !== record.partition || offset !== record.offset) report('moved', record);
      if (!value.equals(valueOf(entry)) || bufferOf(record.keyBytes).toString() !== entry.key)
        report('changed', record);
      seen.add(entry);
      lastOffsetOfKey.set(entry.key, record.offset);
    }
    for (const entry of this.#entries.values()) {
      if (entry.receipt === undefined || seen.has(entry)) continue;
      const isReplaced = this.#isCompacted && (lastOffsetOfKey.get(entry.key) ?? -1) > entry.receipt.offset;
      if (!isReplaced) report('missing', entry.receipt);
    }
    return [...problems].map(
      ([kind, places]) => `${places.length} records are ${kind}, first at ${places[0]}`,
    );
  }
}

const bufferOf = (bytes: Uint8Array | null): Buffer =>
  bytes === null ? Buffer.alloc(0) : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
