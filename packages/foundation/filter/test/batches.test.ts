import { encodeUtf8 } from '@tidemark/core';
import { parseSelector } from '@tidemark/filter';
import { BatchBuilder, RecordCursor, type Codecs } from '@tidemark/record';
import { expect } from 'chai';
import { filterOf } from './records.ts';

describe('filters and batches', () => {
  it('select the records of a cursor', () => {
    const builder = new BatchBuilder({ capacityBytes: 1_000 });
    for (let index = 0; index < 6; index++) {
      const headers = [
        { key: 'other', value: encodeUtf8('x'.repeat(200)) },
        { key: 'size', value: index === 5 ? null : encodeUtf8(String(index)) },
      ];
      builder.append(1_000 + index, encodeUtf8(`key-${index % 2}`), null, index === 0 ? [] : headers);
    }
    const cursor = new RecordCursor({ codecs: {} as Codecs });
    const matching = (selector: string) => {
      const filter = filterOf(parseSelector(selector));
      const offsets: number[] = [];
      cursor.load(builder.build());
      while (cursor.next()) if (filter.matches(cursor)) offsets.push(cursor.offset);
      return offsets;
    };
    expect(matching('size >= 2')).to.deep.equal([2, 3, 4]);
    expect(matching('size IS NULL')).to.deep.equal([0, 5]);
    expect(matching("JMSXGroupID = 'key-1' AND JMSTimestamp < 1005")).to.deep.equal([1, 3]);
  });
});
