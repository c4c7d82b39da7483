import { expect } from 'chai';
import { SLAB_BYTES, type Offset, type Term } from '@tidemark/core';
import { EMPTY_LOG_POSITION, type Entry } from '../src/entry.ts';
import { decodeMessage, encodeMessage } from '../src/message-codec.ts';
import { RaftLog } from '../src/raft-log.ts';
import { append } from './lone-replica.ts';

const entryAt = (offset: number): Entry => ({
  kind: 'data',
  term: 1 as Term,
  baseOffset: offset as Offset,
  endOffset: (offset + 1) as Offset,
  payload: new Uint8Array(100),
});

describe('the memory of Raft entries', () => {
  it('does not grow with many small entries, except those that are still needed', () => {
    const log = new RaftLog({
      base: EMPTY_LOG_POSITION,
      logStartOffset: 0 as Offset,
      termStarts: [],
      entries: [],
    });
    for (let offset = 0; offset < 5_000; offset++) log.append(entryAt(offset));
    log.forget(1_000 as Offset, 2 ** 23);
    expect(log.cachedFrom).to.equal(1_000);
    log.forget(5_000 as Offset, 2 ** 23);
    expect(log.cachedFrom).to.equal(5_000 - 1_024);
  });

  it('does not include the buffer in which they were received', () => {
    const encoded = encodeMessage(append(1, 1, [0, 0], entryAt(0)));
    for (const bufferBytes of [SLAB_BYTES, 65_536]) {
      const received = new Uint8Array(bufferBytes);
      received.set(encoded);
      const decoded = decodeMessage(received.subarray(0, encoded.length));
      const entries = decoded.ok && decoded.message.type === 'append' ? decoded.message.entries : [];
      expect(entries.map(({ payload }) => payload.buffer.byteLength)).to.deep.equal([100]);
    }
  });
});
