// Shared by the tests of search indexes: indexing all closed segments, and comparing what searches skip with
// the records of the log.

import { encodeUtf8 } from '@tidemark/core';
import type { IndexingOptions, PartitionLog, SearchPlan } from '@tidemark/log';
import { RecordCursor, type Codecs, type SearchTerm } from '@tidemark/record';
import { at, NO_CODECS, readFrom } from './scenario.ts';

export const indexingOptions: IndexingOptions = {
  codecs: NO_CODECS,
  pace: { begin: () => undefined, keep: () => Promise.resolve() },
};

export const keyTerm = (text: string): SearchTerm => ({ header: undefined, value: encodeUtf8(text) });

/** What a search for the terms would do with the record at `offset`. */
const planOf = (log: PartitionLog, offset: number, terms: readonly SearchTerm[]): Promise<SearchPlan> =>
  log.search.plan({ from: at(offset), upTo: at(offset + 1), terms, maxBytes: 1 });

/** Creates the missing indexes of all closed segments, as searches do. Returns the number of segments. */
export async function indexSegments(log: PartitionLog, codecs = NO_CODECS): Promise<number> {
  const bases = new Set<number>();
  for (let offset: number = log.logStartOffset; offset < log.logEndOffset; offset++) {
    const plan = await planOf(log, offset, [keyTerm('absent')]);
    if (plan.isIndexed || plan.indexable === undefined || bases.has(plan.indexable)) continue;
    bases.add(plan.indexable);
    await log.search.index(plan.indexable, { ...indexingOptions, codecs });
  }
  return bases.size;
}

/**
 * Reads the whole log, and returns the offsets of records that a search for their key or headers would skip.
 * There must be none.
 */
export async function hiddenRecords(log: PartitionLog, codecs = NO_CODECS): Promise<readonly number[]> {
  const hidden: number[] = [];
  for (const { offset, terms } of await termsOfRecords(log, codecs)) {
    const plan = await planOf(log, offset, terms);
    if (plan.isIndexed && plan.sizeBytes === 0) hidden.push(offset);
  }
  return hidden;
}

interface RecordTerms {
  readonly offset: number;
  readonly terms: readonly SearchTerm[];
}

async function termsOfRecords(log: PartitionLog, codecs: Codecs): Promise<readonly RecordTerms[]> {
  const found: RecordTerms[] = [];
  const cursor = new RecordCursor({ codecs });
  for (let offset: number = log.logStartOffset; ;) {
    const result = await readFrom(log, offset);
    if (!result.ok) throw new Error(`${result.error}: ${result.message}`);
    if (result.sizeBytes === 0) return found;
    for (const part of result.parts) {
      cursor.load(part, log.logStartOffset);
      while (cursor.next()) found.push({ offset: cursor.offset, terms: termsAt(cursor) });
      if (cursor.failure !== undefined) throw new Error(cursor.failure.message);
    }
    offset = result.nextOffset;
  }
}

function termsAt(cursor: RecordCursor): readonly SearchTerm[] {
  const key = cursor.key();
  const headers = cursor.headers().flatMap(({ key: name, value }) => {
    return value === null ? [] : [{ header: encodeUtf8(name), value: value.slice() }];
  });
  return key === null ? headers : [{ header: undefined, value: key.slice() }, ...headers];
}
