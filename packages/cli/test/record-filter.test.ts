import { expect } from 'chai';
import type { RecordView } from '@tidemark/operations';
import { compileFilter } from '../src/format/record-filter.ts';

const record: RecordView = {
  topic: 'orders',
  partition: 0,
  offset: 7,
  timestampMs: 0,
  key: Buffer.from('alice'),
  value: Buffer.from('{"order":{"id":42,"state":"open","ref":9007199254740993},"items":["a","b"]}'),
  headers: [
    { key: 'trace', value: Buffer.from('a') },
    { key: 'trace', value: Buffer.from('b=c') },
    { key: 'empty', value: null },
  ],
};

describe('record filter', () => {
  const cases: readonly (readonly [conditions: readonly string[], takes: boolean])[] = [
    [['key=alice'], true],
    [['key=ali'], false],
    [['key~ali'], true],
    [['key!=bob'], true],
    [['value~open'], true],
    [['header.trace=a'], true],
    [['header.trace=b=c'], true],
    [['header.trace!=a'], false],
    [['header.none=a'], false],
    [['header.empty='], false],
    [['json.order.id=42'], true],
    [['json.order.state=open', 'key=alice'], true],
    [['json.order.state=open', 'key=bob'], false],
    [['json.order.ref=9007199254740993'], true],
    [['json.order.ref=9007199254740992'], false],
    [['json.items.1=b'], true],
    [['json.order.toString~function'], false],
  ];
  for (const [conditions, takes] of cases) {
    it(`${takes ? 'accepts' : 'rejects'} a record with ${conditions.join(' and ')}`, () => {
      expect(compileFilter(conditions)(record)).to.equal(takes);
    });
  }

  it('treats JSON fields as missing if the value is not JSON', () => {
    const text = { ...record, value: Buffer.from('{') };
    expect(compileFilter(['json.order.id=42'])(text)).to.equal(false);
    expect(compileFilter(['json.order.id!=42'])(text)).to.equal(true);
  });

  it('rejects invalid conditions', () => {
    for (const text of ['alice', 'offset=7', '=x']) expect(() => compileFilter([text])).to.throw(/"/);
  });
});
