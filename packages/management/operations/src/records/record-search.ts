// Lets brokers search ranges of partitions, several at a time.
import type { Admin, FoundRecord } from '@tidemark/client/admin';
import type { IsolationLevel } from '@tidemark/core';
import type { PartitionReadRange } from './record-range.ts';

const MAX_PAGE_RECORDS = 10_000;

/** Each broker searches one partition after the other, so more requests would only wait. */
const AT_ONCE = 8;

export interface RangeSearch {
  readonly spans: readonly PartitionReadRange[];
  /** See `RecordSearchOptions` of the client. */
  readonly selectors: readonly string[];
  readonly maxRecords: number;
}

export interface SearchStats {
  /** Number of records that were read. */
  readonly searchedRecords: number;
  /** Approximate size of the batches that search indexes have ruled out. */
  readonly skippedBytes: number;
}

export interface SearchOptions extends RangeSearch {
  readonly isolationLevel: IsolationLevel;
  readonly signal: AbortSignal;
  /** Receives the matches of each response, and the totals so far. Resolves with false to end the search. */
  readonly onPage: (
    records: readonly FoundRecord[],
    totals: SearchStats & { readonly searchedBytes: number },
  ) => Promise<boolean>;
}

/** Stops after `maxRecords`. If aborted, returns without waiting for outstanding requests. */
export async function searchRecords(
  admin: Admin,
  { spans, selectors, maxRecords, isolationLevel, signal, onPage }: SearchOptions,
): Promise<SearchStats> {
  let count = 0;
  const open = spans.filter(({ fromOffset, endOffset }) => fromOffset < endOffset);
  let searchedRecords = 0;
  let searchedBytes = 0;
  let skippedBytes = 0;
  let isClosed = false;
  const isEnded = (): boolean => isClosed || signal.aborted || count >= maxRecords;
  const search = async ({ topic, partition, fromOffset, endOffset }: PartitionReadRange): Promise<void> => {
    for (let next = fromOffset; next < endOffset && !isEnded();) {
      const range = { topic, partition, fromOffset: next, endOffset };
      const left = Math.min(maxRecords - count, MAX_PAGE_RECORDS);
      const page = await admin.topics.searchRecords({
        ...range,
        selectors,
        isolationLevel,
        maxRecords: left,
      });
      const records = isEnded() ? [] : page.records.slice(0, maxRecords - count);
      count += records.length;
      next = page.nextOffset;
      searchedRecords += page.searchedRecords;
      searchedBytes += page.searchedBytes;
      skippedBytes += page.skippedBytes;
      if (!(await onPage(records, { searchedRecords, searchedBytes, skippedBytes }))) isClosed = true;
    }
  };
  const work = async (): Promise<void> => {
    for (let span = open.shift(); span !== undefined && !isEnded(); span = open.shift()) await search(span);
  };

  // An abort does not wait for the requests in flight, because brokers may need seconds to answer them.
  await Promise.race([Promise.all(Array.from({ length: AT_ONCE }, work)), aborted(signal)]);
  return { searchedRecords, skippedBytes };
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
}

/** The selectors for records that have this key and these headers, and match `selector`. */
export function searchSelectors(
  key: string | undefined,
  headers: readonly (readonly [name: string, value: string])[],
  selector: string | undefined,
): readonly string[] {
  return [
    // Selectors refer to the record's key by its JMS name, JMSXGroupID.
    ...(key === undefined ? [] : [`JMSXGroupID = ${quoted(key, "'")}`]),
    ...headers.map(([name, value]) => `${quoted(name, '"')} = ${quoted(value, "'")}`),
    ...(selector === undefined ? [] : [selector]),
  ];
}

const quoted = (text: string, quote: string): string =>
  `${quote}${text.replaceAll(quote, quote + quote)}${quote}`;
