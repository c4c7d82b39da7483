// A batch stays readable whatever limit it was accepted under.

import { nodeCodecs } from '@tidemark/compression';
import { BatchBuilder, RecordCursor } from '@tidemark/record';
import { expect } from 'chai';

describe('a stored batch above the default of max.inflated.batch.bytes @extended', () => {
  const codecs = nodeCodecs();
  const valueBytes = 64 * 1024 * 1024 + 1;

  for (const compression of ['gzip', 'snappy', 'lz4', 'zstd'] as const) {
    it(`is read with ${compression}`, () => {
      const builder = new BatchBuilder({ capacityBytes: valueBytes + 100 });
      builder.append(1, null, new Uint8Array(valueBytes));
      const cursor = new RecordCursor({ codecs });
      cursor.load(builder.build({ compression, codecs }));
      expect(cursor.next(), cursor.failure?.message).to.equal(true);
      expect(cursor.value()?.length).to.equal(valueBytes);
    });
  }
});
