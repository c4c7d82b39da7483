import { expect } from 'chai';
import { isFailure, type Offset } from '@tidemark/core';
import { BatchBuilder, type Codecs } from '@tidemark/record';
import { RecordSearch, type RecordSearchRequest } from '@tidemark/replica';
import { at, ReplicaNode } from './replica-node.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Each record is `key:region`. */
function batchOf(...records: string[]): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 1_024 });
  for (const record of records) {
    const [key, region] = record.split(':') as [string, string];
    builder.append(1_800_000_000_000, bytes(key), bytes('v'), [{ key: 'region', value: bytes(region) }]);
  }
  return builder.build().slice();
}

describe('a search for records', () => {
  let node: ReplicaNode;
  let search: RecordSearch;

  beforeEach(async () => {
    node = await ReplicaNode.start();
    const { clock, replicas } = node;
    search = new RecordSearch({ clock, replicas, codecs: {} as Codecs });
    await node.createTopic('t');
    await node.produce('t', batchOf('ann:EU', 'bob:US', 'ann:US'));
    await node.produce('t', batchOf('ann:EU', 'cy:EU'));
  });

  afterEach(() => node.close());

  /** Returns the offsets of the records, and where the search continues. */
  async function found(request: Partial<Record<'from' | 'end' | 'max', number>>, ...selectors: string[]) {
    const { from = 0, end = 5, max = 100 } = request;
    const wanted: RecordSearchRequest = {
      address: at('t'),
      selectors,
      isolationLevel: 'read_uncommitted',
      maxRecords: max,
      fromOffset: from as Offset,
      endOffset: end as Offset,
      isCancelled: () => false,
    };
    const page = await node.clock.settle(search.search(wanted));
    if (isFailure(page)) return page.error;
    return `${page.records.map(({ offset }) => offset).join()} > ${page.nextOffset}`;
  }

  it('returns the records that match all selectors', async () => {
    expect(await found({}, "JMSXGroupID = 'ann'")).equal('0,2,3 > 5');
    expect(await found({}, "JMSXGroupID = 'ann'", "region = 'EU'")).equal('0,3 > 5');
    expect(await found({}, "region = 'AP'")).equal(' > 5');
    expect(await found({}, 'region = ')).equal('INVALID_REQUEST');
  });

  it('searches only the range, and stops after the requested number of records', async () => {
    const ann = "JMSXGroupID = 'ann'";
    expect(await found({ from: 1, end: 3 }, ann)).equal('2 > 3');
    expect(await found({ max: 2 }, ann)).equal('0,2 > 3');
    expect(await found({ from: 3, max: 2 }, ann)).equal('3 > 5');
  });

  it('skips deleted records, and rejects a range that cannot be read yet', async () => {
    await node.clock.settle(
      node.replicas.deleteRecords([{ address: at('t'), beforeOffset: 2 as Offset }], 1_000),
    );
    expect(await found({}, "JMSXGroupID = 'ann'")).equal('2,3 > 5');
    expect(await found({ end: 1 }, "JMSXGroupID = 'ann'")).equal(' > 1');
    expect(await found({ end: 9 })).equal('2,3,4 > 5');
    expect(await found({ from: 5, end: 9 })).equal('OFFSET_NOT_AVAILABLE');
  });
});
