import type { Admin, FoundRecord } from '@tidemark/client/admin';
import { expect } from 'chai';
import fc from 'fast-check';
import type { OperationContext } from '../src/operation-context.ts';
import { browseRecords, type BrowseCursor, type BrowsedPage } from '../src/records/record-browsing.ts';

const entry = fc.record({
  gap: fc.constantFrom(0, 0, 1, 30, 100_000),
  timestampMs: fc.nat(20),
  isAborted: fc.boolean(),
  text: fc.constantFrom('paid', 'new'),
});
type Entry = typeof entry extends fc.Arbitrary<infer Value> ? Value : never;
type Log = readonly (Entry & FoundRecord)[];

function logOf(entries: readonly Entry[], partition: number): Log {
  let offset = -1;
  return entries.map((each) => ({
    ...each,
    topic: 't',
    partition,
    leaderEpoch: 0,
    offset: (offset += each.gap + 1),
    key: null,
    value: Buffer.from(each.text),
    headers: [],
  }));
}

/** Each partition has its own leader, and ends with a transaction marker. */
function contextOf(logs: readonly Log[], perResponse: number, frozenLeader = -1): OperationContext {
  const reads: Pick<Admin['topics'], 'listOffsets' | 'searchRecords'> = {
    listOffsets: (targets) =>
      new Promise((resolve) => {
        const endOf = (partition: number): number => (logs[partition]!.at(-1)?.offset ?? -1) + 2;
        if (targets[0]!.partition !== frozenLeader)
          resolve(
            targets.map((each) => ({
              ...each,
              offset: each.spec === 'start' ? 0 : endOf(each.partition),
              timestampMs: -1,
              leaderEpoch: 0,
            })),
          );
      }),
    searchRecords({ partition, fromOffset, endOffset, maxRecords = 500, isolationLevel }) {
      const limit = Math.min(maxRecords, perResponse);
      const records = logs[partition]!.filter(
        ({ offset, isAborted }) =>
          offset >= fromOffset && offset < endOffset && !(isAborted && isolationLevel === 'read_committed'),
      ).slice(0, limit);
      const nextOffset = records.length === limit ? records.at(-1)!.offset + 1 : endOffset;
      return Promise.resolve({
        records,
        nextOffset,
        searchedRecords: records.length,
        searchedBytes: 0,
        skippedBytes: 0,
      });
    },
  };
  const partitions = logs.map((_, partition) => ({ partition, leaderId: partition }));
  const admin = { topics: { ...reads, describe: () => Promise.resolve({ partitions }) } } as unknown as Admin;
  return {
    admin,
    brokerTimeoutMs: 1,
    signal: new AbortController().signal,
    clientOptions: () => expect.fail('needs no consumer'),
  };
}

const PAGE = { topic: 't', selectors: [], maxRecords: 3, keep: () => undefined };

describe('browsing records', () => {
  it('returns each match once and in order, despite gaps, short responses and unordered timestamps', () =>
    fc.assert(
      fc.asyncProperty(
        fc.array(fc.array(entry), { minLength: 1, maxLength: 6 }),
        fc.constantFrom(1, 2, 100),
        fc.constantFrom('older', 'newer'),
        fc.constantFrom(undefined, 'aid'),
        async (entries, perResponse, direction, text) => {
          const logs = entries.map(logOf);
          const from = { kind: direction === 'older' ? 'end' : 'start' } as const;
          const seen = logs.map((): unknown[] => []);
          for (let cursor: BrowseCursor | undefined = []; cursor !== undefined;) {
            const page: BrowsedPage<undefined> = await browseRecords(contextOf(logs, perResponse), {
              ...PAGE,
              from,
              cursor,
              direction,
              text,
            });
            for (const { partition, offset, visibility } of direction === 'older'
              ? page.records
              : page.records.toReversed())
              seen[partition]!.push([offset, visibility === 'aborted']);
            cursor = page[direction].offsetCount > 0 ? page[direction].cursor : undefined;
          }
          const expected = logs.map((log) =>
            log
              .filter((each) => each.text.includes(text ?? ''))
              .map(({ offset, isAborted }) => [offset, isAborted]),
          );
          expect(seen).to.deep.equal(
            direction === 'older' ? expected.map((each) => each.reverse()) : expected,
          );
        },
      ),
    ));

  it('reports a partition whose leader is frozen, keeps its position, and reads the others', async () => {
    const logs = [0, 1].map((partition) =>
      logOf([{ gap: 0, timestampMs: 0, isAborted: false, text: 'new' }], partition),
    );
    const page = await browseRecords(contextOf(logs, 100, 1), {
      ...PAGE,
      from: { kind: 'end' },
      cursor: [2, 2],
      direction: 'older',
    });
    expect(page.records).to.have.length(1);
    expect(page.unreadable.map(({ partition, error }) => [partition, error.error])).to.deep.equal([
      [1, 'REQUEST_TIMED_OUT'],
    ]);
    expect(page.older.cursor).to.deep.equal([0, 2]);
  });
});
