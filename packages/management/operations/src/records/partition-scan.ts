// Reads the matching records of one partition in either direction, one request at a time.
//
// Contract: a scan that begins at the `position` of another one continues it, without a gap or a repetition.
import type { Admin, FoundRecord } from '@tidemark/client/admin';
import type { PartitionBounds } from './partition-bounds.ts';
import type { RecordView } from './record-view.ts';

export interface ScanOptions<Content> {
  readonly direction: 'older' | 'newer';
  readonly maxRecords: number;
  /** See `RecordSearchOptions` of the client. */
  readonly selectors: readonly string[];
  /** Must occur in the key, the value or the value of a header. */
  readonly text?: string | undefined;
  /** Returns the part of a record that stays in memory. */
  readonly keep: (record: RecordView) => Content;
}

export interface ScannedRecord<Content> extends Pick<
  RecordView,
  'topic' | 'partition' | 'offset' | 'timestampMs'
> {
  /**
   * How the record appears to `read_committed` consumers. `unstable` means that it is in or after an open
   * transaction.
   */
  readonly visibility: 'visible' | 'aborted' | 'unstable';
  readonly content: Content;
}

/**
 * Number of records per request in a text search. Brokers cannot search for text, so they return every record
 * and the scan filters them.
 */
const TEXT_SEARCH_RECORDS = 2_000;
/**
 * After a smaller response, the next request may read twice as many offsets, and its records are still likely
 * to fit into one response.
 */
const SMALL_RESPONSE_BYTES = 256 * 1024;

export const isSearch = ({ selectors, text }: ScanOptions<unknown>): boolean =>
  selectors.length > 0 || text !== undefined;

export class PartitionScan<Content> {
  readonly bounds: PartitionBounds;
  /** Where the scan has begun. Older records are before this offset. */
  readonly origin: number;
  /** Matching records in the order of the scan. The caller removes each record that it uses. */
  readonly found: ScannedRecord<Content>[] = [];
  searchedRecords = 0;
  receivedBytes = 0;
  readonly #admin: Admin;
  readonly #options: ScanOptions<Content>;
  readonly #isBackward: boolean;
  readonly #lastOffset: number;
  #readOffset: number;
  /**
   * Size of the next request: a number of records in a forward scan, and a number of offsets in a backward
   * scan.
   */
  #stride: number;

  /** `expectedRecords`: how many the caller will probably use. */
  constructor(
    admin: Admin,
    bounds: PartitionBounds,
    origin: number,
    expectedRecords: number,
    options: ScanOptions<Content>,
  ) {
    this.bounds = bounds;
    this.origin = origin;
    this.#admin = admin;
    this.#options = options;
    this.#isBackward = options.direction === 'older';
    this.#lastOffset = this.#isBackward ? bounds.startOffset : bounds.endOffset;
    this.#readOffset = origin;
    this.#stride = isSearch(options) ? TEXT_SEARCH_RECORDS : expectedRecords;
  }

  /**
   * The offset at which a later scan must resume. It separates the records that the caller has removed from
   * `found` from the records that are still to come.
   */
  get position(): number {
    const [next] = this.found;
    return next === undefined ? this.#readOffset : this.#positionAt(next);
  }

  get remainingOffsets(): number {
    return Math.abs(this.#lastOffset - this.position);
  }

  get needsRead(): boolean {
    return this.found.length === 0 && this.remainingOffsets > 0;
  }

  /**
   * Reads the next range and appends its matches to `found`. A range may yield nothing, because offsets also
   * belong to transaction markers and to records that compaction has removed.
   */
  async read(): Promise<void> {
    const { selectors, text, maxRecords, keep } = this.#options;
    const { topic, partition } = this.bounds;
    const limit = text === undefined ? 4 * maxRecords : TEXT_SEARCH_RECORDS;
    const range = this.#isBackward
      ? {
          fromOffset: Math.max(this.#lastOffset, this.#readOffset - this.#stride),
          endOffset: this.#readOffset,
          maxRecords: limit,
        }
      : {
          fromOffset: this.#readOffset,
          endOffset: this.#lastOffset,
          maxRecords: Math.min(this.#stride, limit),
        };
    const { records, nextOffset, searchedRecords } = await this.#admin.topics.searchRecords({
      topic,
      partition,
      selectors,
      ...range,
    });
    const sizeBytes = records.flatMap(payloadsOf).reduce((sum, { length }) => sum + length, 0);
    this.receivedBytes += sizeBytes;
    if (this.#isBackward && nextOffset < range.endOffset) {
      // The response covers only a part of the range. Brokers read forward, so the newest records, which a
      // backward scan needs first, are missing. The next read tries half the range.
      this.#stride = Math.ceil((range.endOffset - range.fromOffset) / 2);
      return;
    }
    if (records.length <= limit / 4 && sizeBytes < SMALL_RESPONSE_BYTES) this.#stride *= 2;
    const matches = (this.#isBackward ? records.toReversed() : records).filter(
      (each) => text === undefined || contains(each, text),
    );
    const [firstUnused] = matches.splice(maxRecords);
    const aborted = await this.#abortedOffsets(matches);
    for (const record of matches) {
      const { offset, timestampMs } = record;
      const visibility =
        offset >= this.bounds.stableOffset ? 'unstable' : aborted.has(offset) ? 'aborted' : 'visible';
      this.found.push({ topic, partition, offset, timestampMs, visibility, content: keep(record) });
    }
    this.searchedRecords += searchedRecords;
    if (firstUnused === undefined) this.#readOffset = this.#isBackward ? range.fromOffset : nextOffset;
    else this.#readOffset = this.#positionAt(firstUnused);
  }

  /** The position from which this record is read next. */
  #positionAt({ offset }: { readonly offset: number }): number {
    return this.#isBackward ? offset + 1 : offset;
  }

  /** A stable record is aborted if `read_committed` does not return it. */
  async #abortedOffsets(records: readonly FoundRecord[]): Promise<ReadonlySet<number>> {
    const { topic, partition, stableOffset } = this.bounds;
    const aborted = new Set(records.map(({ offset }) => offset).filter((offset) => offset < stableOffset));
    const search = {
      topic,
      partition,
      selectors: this.#options.selectors,
      endOffset: Math.max(...aborted) + 1,
    };
    for (let fromOffset = Math.min(...aborted); fromOffset < search.endOffset;) {
      const committed = await this.#admin.topics.searchRecords({
        ...search,
        fromOffset,
        isolationLevel: 'read_committed',
      });
      for (const { offset } of committed.records) aborted.delete(offset);
      fromOffset = committed.nextOffset;
    }
    return aborted;
  }
}

const payloadsOf = ({ key, value, headers }: RecordView): Uint8Array[] =>
  [key, value, ...headers.map((header) => header.value)].filter((each) => each !== null);

const contains = (record: RecordView, text: string): boolean =>
  payloadsOf(record).some(({ buffer, byteOffset, length }) =>
    Buffer.from(buffer, byteOffset, length).includes(text),
  );
