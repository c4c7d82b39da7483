import { type ErrorName, failure, type LeaderEpoch, type Offset } from '@tidemark/core';
import {
  BatchBuilder,
  type Codecs,
  rewriteBatch,
  validateBatches,
  type ValidationRules,
} from '@tidemark/record';
import { expect } from 'chai';
import {
  batchAround,
  build,
  bytesOf,
  concat,
  noCodecs,
  patched,
  plainBatch,
  readAll,
  sealed,
  T0,
} from './batches.ts';

const rules: ValidationRules = { maxBatchBytes: 1 << 20, maxInflatedBytes: 1 << 20, codecs: noCodecs };

/** Codecs that return `response` and record the limits they were given. */
function responding(response: Uint8Array | ErrorName): { codecs: Codecs; bounds: number[] } {
  const bounds: number[] = [];
  const codec = {
    compress: (bytes: Uint8Array) => bytes,
    decompress(_bytes: Uint8Array, maxBytes: number) {
      bounds.push(maxBytes);
      return response instanceof Uint8Array
        ? { ok: true as const, bytes: response }
        : failure(response, 'Because.');
    },
  };
  return { codecs: { gzip: codec, snappy: codec, lz4: codec, zstd: codec }, bounds };
}

function rejected(
  bytes: Uint8Array,
  error: ErrorName,
  text: string | RegExp,
  with_: Partial<ValidationRules> = {},
): void {
  const response = validateBatches(bytes, { ...rules, ...with_ });
  expect(response.ok ? 'accepted' : response.error, String(text)).to.equal(error);
  expect(response.ok ? '' : response.message).to.match(text instanceof RegExp ? text : new RegExp(text));
}

function accepted(bytes: Uint8Array, with_: Partial<ValidationRules> = {}): void {
  expect(validateBatches(bytes, { ...rules, ...with_ })).to.include({ ok: true });
}

const one = [12, 0, 0, 0, 1, 1, 0]; // a record with null key and value, offset delta 0
const second = [12, 0, 0, 2, 1, 1, 0]; // the same with offset delta 1

describe('Validating incoming batches', () => {
  it('returns the header and position of each batch', () => {
    const first = plainBatch(3, { producerId: 7, producerEpoch: 0, baseSequence: 40 });
    const response = validateBatches(concat(first, plainBatch(1)), rules);
    if (!response.ok) throw new Error(response.message);
    expect(
      response.batches.map(({ at, recordCount, sizeBytes }) => [at, recordCount, sizeBytes]),
    ).to.deep.equal([
      [0, 3, first.length],
      [first.length, 1, plainBatch(1).length],
    ]);
    expect(response.batches[0]).to.include({
      producerId: 7,
      producerEpoch: 0,
      baseSequence: 40,
      lastOffsetDelta: 2,
    });
  });

  it('accepts a batch within a larger buffer', () => {
    const wire = concat(new Uint8Array(13), plainBatch(2), new Uint8Array(5));
    accepted(Buffer.from(wire.buffer, 13, plainBatch(2).length));
  });

  it('requires at least one batch', () => {
    rejected(new Uint8Array(0), 'INVALID_RECORD', 'no batch');
  });

  describe('a batch', () => {
    const batch = plainBatch(2);

    it('must not be truncated anywhere', () => {
      for (let length = 1; length < batch.length; length++) {
        rejected(batch.subarray(0, length), 'CORRUPT_MESSAGE', length < 61 ? 'truncated' : /are left/);
      }
    });

    it('must not be followed by bytes that are not a batch', () => {
      rejected(
        concat(batch, new Uint8Array(1)),
        'CORRUPT_MESSAGE',
        `byte ${batch.length} is truncated: 1 bytes`,
      );
      rejected(
        concat(batch, new Uint8Array(100)),
        'INVALID_RECORD',
        `byte ${batch.length} has the old message format 0`,
      );
    });

    it('has a length between the header size and the available bytes', () => {
      rejected(patched(batch, { batchLength: 48, crc: 0 }), 'CORRUPT_MESSAGE', 'declares a size of 60 bytes');
      rejected(patched(batch, { batchLength: -1, crc: 0 }), 'CORRUPT_MESSAGE', 'declares a size of 11 bytes');
      rejected(patched(batch, { batchLength: batch.length, crc: 0 }), 'CORRUPT_MESSAGE', 'are left');
    });

    it('has magic 2; older formats are named in the error', () => {
      rejected(patched(batch, { magic: 1 }), 'INVALID_RECORD', 'old message format 1');
      rejected(patched(batch, { magic: 3 }), 'CORRUPT_MESSAGE', 'magic 3');
    });

    it('is limited to max.message.bytes, including the header', () => {
      accepted(batch, { maxBatchBytes: batch.length });
      rejected(
        batch,
        'MESSAGE_TOO_LARGE',
        `has ${batch.length} bytes, more than max.message.bytes = ${batch.length - 1}`,
        {
          maxBatchBytes: batch.length - 1,
        },
      );
      rejected(
        patched(batch, { batchLength: 2 ** 31 - 13, crc: 0 }),
        'MESSAGE_TOO_LARGE',
        '2147483647 bytes',
      );
    });

    it('is rejected if there are too many batches', () => {
      accepted(concat(batch, batch), { maxBatches: 2 });
      rejected(concat(batch, batch), 'RECORD_LIST_TOO_LARGE', 'More than 1 batches', { maxBatches: 1 });
    });

    it('has a CRC that detects any flipped bit after it', () => {
      for (let at = 21; at < batch.length; at++) {
        const flipped = Uint8Array.from(batch);
        flipped[at] = flipped[at]! ^ (1 << (at & 7));
        rejected(
          flipped,
          'CORRUPT_MESSAGE',
          'has CRC [0-9a-f]{8} in its header, but its data has CRC [0-9a-f]{8}',
        );
      }
    });

    it('has a CRC that excludes base offset and leader epoch, which the broker sets', () => {
      const stamped = Uint8Array.from(batch);
      stamped.set([0, 0, 0, 0, 0, 0, 1, 2], 0);
      stamped.set([0, 0, 0, 9], 12);
      accepted(stamped);
    });
  });

  describe('attributes', () => {
    const batch = plainBatch(1);

    it('must not contain unknown bits', () => {
      rejected(patched(batch, { attributes: 0x80 }), 'INVALID_RECORD', 'attribute bits 0x80');
      rejected(patched(batch, { attributes: -0x8000 }), 'INVALID_RECORD', 'attribute bits 0x8000');
      rejected(patched(batch, { attributes: 0x80 }), 'INVALID_RECORD', 'attribute bits', {
        origin: 'replica',
      });
    });

    it('must name a known compression type', () => {
      for (const code of [5, 6, 7]) {
        rejected(patched(batch, { attributes: code }), 'UNSUPPORTED_COMPRESSION_TYPE', `code ${code}`);
      }
    });

    it("must not contain a delete horizon in a client's batch", () => {
      accepted(patched(batch, { attributes: 0x08 }));
      rejected(patched(batch, { attributes: 0x40 }), 'INVALID_RECORD', 'delete horizon');
      accepted(patched(batch, { attributes: 0x08 }), { origin: 'replica' });
      accepted(patched(batch, { attributes: 0x40 }), { origin: 'replica' });
    });

    it('may mark a control batch only if a coordinator or a leader sends it', () => {
      const control = patched(batch, { attributes: 0x30, producerId: 1, producerEpoch: 0 });
      rejected(control, 'INVALID_RECORD', 'control batch');
      accepted(control, { acceptControlBatches: true });
      accepted(control, { origin: 'replica' });
      rejected(control, 'INVALID_RECORD', 'control batch', {
        origin: 'replica',
        acceptControlBatches: false,
      });
    });
  });

  describe('counts', () => {
    const batch = plainBatch(2);

    it('are at least 1 and match the last offset delta', () => {
      rejected(
        patched(batch, { recordCount: 0, lastOffsetDelta: -1 }),
        'INVALID_RECORD',
        'record count of 0',
      );
      rejected(
        patched(batch, { recordCount: -1, lastOffsetDelta: -2 }),
        'INVALID_RECORD',
        'record count of -1',
      );
      rejected(
        patched(batch, { recordCount: 3 }),
        'INVALID_RECORD',
        'has 3 records and a last offset delta of 1',
      );
      rejected(patched(batch, { lastOffsetDelta: 5 }), 'INVALID_RECORD', 'last offset delta of 5');
    });

    it('must fit into the batch size, which is checked before the records are read', () => {
      const count = 2 ** 31 - 1;
      const lying = patched(batch, { recordCount: count, lastOffsetDelta: count - 1 });
      rejected(lying, 'INVALID_RECORD', `record count of ${count} in`);
      rejected(lying, 'INVALID_RECORD', `record count of ${count} in`, { inspectRecords: false });
    });

    it('match the actual number of records', () => {
      accepted(batchAround([...one, ...second], 2));
      rejected(
        batchAround([...one, ...second], 1),
        'INVALID_RECORD',
        '7 bytes after the last of its 1 records',
      );
      rejected(
        batchAround([...one, ...second, 0, 0, 0, 0, 0, 0, 0], 3),
        'INVALID_RECORD',
        'invalid record 2 of 3',
      );
    });

    it("may have gaps from compaction in a leader's batch, but not more records than offsets", () => {
      const replica = { origin: 'replica' } as const;
      accepted(patched(batch, { lastOffsetDelta: 8 }), replica);
      accepted(patched(batch.subarray(0, 61), { batchLength: 49, recordCount: 0 }), replica);
      accepted(batchAround(second, 1), { ...replica, inspectRecords: false });
      rejected(patched(batch, { lastOffsetDelta: 0 }), 'INVALID_RECORD', '2 records in 1 offsets', replica);
      rejected(patched(batch, { recordCount: -1 }), 'INVALID_RECORD', 'has -1 records', replica);
      rejected(patched(batch, { baseOffset: -1 }), 'INVALID_RECORD', 'base offset -1', replica);
      rejected(patched(batch, { baseOffset: 2n ** 53n }), 'INVALID_RECORD', 'base offset', replica);
      rejected(
        batchAround([...second, ...second], 2),
        'INVALID_RECORD',
        'offset delta 1 in record 1',
        replica,
      );
    });
  });

  describe('records', () => {
    it('have the offset deltas 0, 1, 2 ...', () => {
      rejected(batchAround([...one, ...one], 2), 'INVALID_RECORD', 'offset delta 0 in record 1');
      rejected(batchAround(second, 1), 'INVALID_RECORD', 'offset delta 1 in record 0');
      rejected(batchAround([12, 0, 0, 1, 1, 1, 0], 1), 'INVALID_RECORD', 'offset delta -1 in record 0');
    });

    it('must have consistent lengths, otherwise a consumer could not skip them', () => {
      const broken: [string, number[]][] = [
        ['length runs past the batch', [...one].with(0, 14)],
        ['length is below the smallest record', [10, 0, 0, 0, 1, 1, 0]],
        ['length is negative', [...one].with(0, 1)],
        ['length is truncated', [0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80]],
        ['length is a varint of six bytes', [0x8c, 0x80, 0x80, 0x80, 0x80, 0x00, ...one.slice(1)]],
        ['key runs past the record', [12, 0, 0, 0, 20, 1, 0]],
        ['key length is -2', [12, 0, 0, 0, 3, 1, 0]],
        ['value runs past the record', [12, 0, 0, 0, 1, 20, 0]],
        ['value length is -2', [12, 0, 0, 0, 1, 3, 0]],
        ['value leaves no room for the header count', [12, 0, 0, 0, 1, 2, 65]],
        ['bytes are left behind the headers', [14, 0, 0, 0, 1, 1, 0, 0]],
        ['header count is negative', [12, 0, 0, 0, 1, 1, 1]],
        ['header count is two billion', [20, 0, 0, 0, 1, 1, 0xfe, 0xff, 0xff, 0xff, 0x0f]],
        ['header is missing', [12, 0, 0, 0, 1, 1, 2]],
        ['header key is null', [16, 0, 0, 0, 1, 1, 2, 1, 1]],
        ['header key runs past the record', [16, 0, 0, 0, 1, 1, 2, 20, 1]],
        ['header value runs past the record', [16, 0, 0, 0, 1, 1, 2, 0, 20]],
        ['header value length is -2', [16, 0, 0, 0, 1, 1, 2, 0, 3]],
        ['timestamp delta never ends', [24, 0, ...Array<number>(11).fill(0x80)]],
      ];
      for (const [what, record] of broken) {
        rejected(batchAround(record, 1), 'INVALID_RECORD', 'invalid record 0 of 1');
        expect(readAll(batchAround(record, 1)).cursor.failure, what).to.include({ error: 'CORRUPT_MESSAGE' });
      }
    });

    it('may contain varints that are longer than necessary', () => {
      accepted(batchAround([14, 0, 0x80, 0, 0, 1, 1, 0], 1));
    });

    it('are not checked if inspection is disabled', () => {
      accepted(batchAround([...one].with(0, 14), 1), { inspectRecords: false });
    });
  });

  describe('timestamps', () => {
    const times = (...timestamps: number[]): Uint8Array =>
      build(timestamps.map((timestampMs) => ({ timestampMs, key: null, value: null, headers: [] })));

    it('are milliseconds up to 2^53 - 1', () => {
      accepted(times(-1, -1));
      accepted(times(0, Number.MAX_SAFE_INTEGER));
      const wrongMaximum = patched(times(5), { maxTimestamp: 2n ** 62n });
      accepted(wrongMaximum);
      rejected(wrongMaximum, 'INVALID_TIMESTAMP', 'timestamp 46116', { origin: 'replica' });
      const huge = patched(times(0, 1), {
        baseTimestamp: Number.MAX_SAFE_INTEGER,
        maxTimestamp: Number.MAX_SAFE_INTEGER,
      });
      rejected(huge, 'INVALID_TIMESTAMP', 'Timestamps are milliseconds');
    });

    it('can be before 1970, and then count as none in the header', () => {
      const old = patched(times(10, 5), { baseTimestamp: -20, maxTimestamp: -20 });
      const valid = validateBatches(old, rules);
      expect(valid.ok && valid.batches[0]!.maxTimestamp).to.equal(-1);
      accepted(old, { origin: 'replica' });
      rejected(old, 'INVALID_TIMESTAMP', 'a record with timestamp -25', {
        earliestTimestampMs: -24,
      });
      rejected(
        patched(times(5), { baseTimestamp: -(2 ** 52) - 1 }),
        'INVALID_TIMESTAMP',
        'Timestamps are milliseconds',
      );
    });

    it('correct the maximum timestamp in the header of a client, because the time index uses it', () => {
      accepted(times(T0, T0 + 9, T0 - 9));
      // kafkajs writes the timestamp of the last record.
      for (const maxTimestamp of [T0 - 1, T0 + 1]) {
        const response = validateBatches(patched(times(T0, T0 + 2, T0 - 1), { maxTimestamp }), rules);
        expect(response.ok && response.batches[0]!.maxTimestamp).to.equal(T0 + 2);
      }
      rejected(patched(times(T0, T0 + 2), { maxTimestamp: T0 }), 'INVALID_TIMESTAMP', 'after.max.ms', {
        latestTimestampMs: T0 + 1,
      });
    });

    it("must have their maximum in a leader's header", () => {
      rejected(
        patched(times(T0, T0 + 2), { maxTimestamp: T0 + 1 }),
        'INVALID_TIMESTAMP',
        'largest timestamp of its records',
        { origin: 'replica' },
      );
    });

    it("must be within the limits of the topic in a client's batch", () => {
      const batch = times(T0, T0 + 50, T0 - 50);
      accepted(batch, { earliestTimestampMs: T0 - 50, latestTimestampMs: T0 + 50 });
      rejected(batch, 'INVALID_TIMESTAMP', 'message.timestamp.before.max.ms', {
        earliestTimestampMs: T0 - 49,
      });
      rejected(batch, 'INVALID_TIMESTAMP', 'message.timestamp.after.max.ms', { latestTimestampMs: T0 + 49 });
      accepted(batch, { origin: 'replica', earliestTimestampMs: T0, latestTimestampMs: T0 });
    });

    it('are not limited if they are -1, as in Kafka', () => {
      const bounds = { earliestTimestampMs: T0 - 50, latestTimestampMs: T0 + 50 };
      accepted(times(-1, -1), bounds);
      accepted(times(-1, T0, -1), bounds);
      rejected(times(-1, T0 - 51), 'INVALID_TIMESTAMP', `a record with timestamp ${T0 - 51}`, bounds);
      rejected(times(T0, -1, 0), 'INVALID_TIMESTAMP', 'a record with timestamp 0', bounds);
    });
  });

  describe('producer fields', () => {
    const producer = (producerId: number | bigint, producerEpoch: number, baseSequence: number): Uint8Array =>
      patched(plainBatch(1), { producerId, producerEpoch, baseSequence });

    it('are id, epoch and sequence together, or none of them', () => {
      accepted(producer(-1, -1, -1));
      accepted(producer(0, 0, 0));
      accepted(producer(Number.MAX_SAFE_INTEGER, 32767, 2 ** 31 - 1));
      for (const [epoch, sequence] of [
        [-1, 0],
        [0, -1],
        [-2, 0],
        [0, -2],
      ] as const) {
        rejected(
          producer(5, epoch, sequence),
          'INVALID_RECORD',
          `producer id 5, epoch ${epoch}, base sequence ${sequence}`,
        );
      }
      rejected(producer(-1, 3, -1), 'INVALID_RECORD', 'Set all three, or all to -1');
      rejected(producer(-1, -1, 3), 'INVALID_RECORD', 'Set all three, or all to -1');
      rejected(producer(-2, -1, -1), 'INVALID_RECORD', 'producer id -2');
      rejected(producer(2n ** 60n, 0, 0), 'INVALID_RECORD', 'producer id 11529');
    });

    it('may have epoch and sequence 0 without an id, as some clients send them', () => {
      accepted(producer(-1, 0, 0));
    });

    it('include an id if the batch is transactional', () => {
      rejected(
        patched(plainBatch(1), { attributes: 0x10 }),
        'INVALID_RECORD',
        'transactional without a producer id',
      );
      accepted(patched(producer(1, 0, 0), { attributes: 0x10 }));
    });

    it('need no sequence in a control batch', () => {
      accepted(patched(producer(1, 0, -1), { attributes: 0x30 }), { acceptControlBatches: true });
    });
  });

  describe('compression', () => {
    const compressed = patched(batchAround([9, 9, 9, 9, 9, 9, 9], 2), { attributes: 4 });
    const plain = Uint8Array.from([...one, ...second]);

    it('is limited in size, and the decompressed records are checked', () => {
      const { codecs, bounds } = responding(plain);
      accepted(compressed, { codecs, maxInflatedBytes: 12345 });
      expect(bounds).to.deep.equal([12345]);
      rejected(compressed, 'INVALID_RECORD', 'invalid record 1', {
        codecs: responding(plain.with(7, 14)).codecs,
      });
      rejected(compressed, 'INVALID_RECORD', '1 bytes after the last', {
        codecs: responding(concat(plain, new Uint8Array(1))).codecs,
      });
    });

    it('cannot hide an impossible record count', () => {
      const lying = patched(compressed, { recordCount: 3, lastOffsetDelta: 2 });
      rejected(lying, 'INVALID_RECORD', 'record count of 3 in 14 uncompressed bytes', {
        codecs: responding(plain).codecs,
      });
    });

    it('names the setting that limits the decompressed size', () => {
      const { codecs } = responding('MESSAGE_TOO_LARGE');
      rejected(compressed, 'MESSAGE_TOO_LARGE', 'max.inflated.batch.bytes', { codecs });
    });

    it("fails with the codec's error for corrupt or too large data", () => {
      for (const error of ['CORRUPT_MESSAGE', 'MESSAGE_TOO_LARGE'] as const) {
        rejected(compressed, error, /zstd, 68 bytes\) cannot be decompressed. Because\./, {
          codecs: responding(error).codecs,
        });
      }
    });

    it('is not undone if inspection is disabled', () => {
      accepted(compressed, { inspectRecords: false });
    });
  });

  it('rejects all batches because of one, and reports its position', () => {
    const batches = [plainBatch(1), plainBatch(1), plainBatch(1)];
    batches[1]![65] = 0xff;
    rejected(concat(...batches), 'CORRUPT_MESSAGE', `byte ${batches[0]!.length} `);
  });

  it('does not modify its input', () => {
    const batch = plainBatch(3);
    const before = Uint8Array.from(batch);
    accepted(batch);
    expect(batch).to.deep.equal(before);
    expect(sealed(batch)).to.deep.equal(before);
  });

  it('accepts all batches of the builder', () => {
    const builder = new BatchBuilder({ capacityBytes: 64 });
    builder.append(T0, bytesOf('k'), null, [{ key: 'h', value: null }]);
    builder.append(T0 - 2 ** 40, null, bytesOf('v'.repeat(70_000)));
    accepted(builder.build({ producerId: 1, producerEpoch: 1, baseSequence: 1, isTransactional: true }));
  });
});

describe('Keys of a compacted topic', () => {
  const keys = { requireKeys: true };
  const builder = new BatchBuilder({ capacityBytes: 256 });
  const batchWith = (...given: (Uint8Array | null)[]): Uint8Array => {
    builder.reset();
    for (const key of given) builder.append(T0, key, bytesOf('v'));
    return builder.build().slice();
  };

  it('are required in every record', () => {
    accepted(batchWith(bytesOf('a'), bytesOf('')), keys);
    rejected(batchWith(bytesOf('a'), null), 'INVALID_RECORD', 'no key in record 1 of 2', keys);
    accepted(batchWith(bytesOf('a'), null));
  });

  it('are also required in compressed batches', () => {
    const withKey = responding(batchWith(bytesOf('a')).slice(61));
    const without = responding(batchWith(null).slice(61));
    builder.reset();
    builder.append(T0, null, bytesOf('v'));
    const packed = builder.build({ compression: 'gzip', codecs: without.codecs }).slice();
    rejected(packed, 'INVALID_RECORD', 'no key in record 0 of 1', { ...keys, codecs: without.codecs });
    accepted(packed, { ...keys, codecs: withKey.codecs });
  });
});

describe('the headers of a record', () => {
  it('are limited for producers, but not for what is already stored', () => {
    const withHeaders = (length: number): Uint8Array => {
      const builder = new BatchBuilder({ capacityBytes: 1 << 19 });
      builder.append(
        T0,
        null,
        null,
        Array.from({ length }, () => ({ key: 'k', value: null })),
      );
      return builder.build();
    };
    accepted(withHeaders(100_000));
    rejected(withHeaders(100_001), 'INVALID_RECORD', '100001 headers in record 0, above the limit of 100000');
    const stored = withHeaders(100_001);
    rewriteBatch(stored, 0, 0 as Offset, 0 as LeaderEpoch);
    accepted(stored, { origin: 'replica' });
  });
});

describe('the compressed batches for one partition', () => {
  it('share the limit for their decompressed size', () => {
    const { codecs } = responding(Uint8Array.from(one));
    const builder = new BatchBuilder({ capacityBytes: 128 });
    builder.append(T0, null, null, []);
    const batch = builder.build({ compression: 'lz4', codecs });
    const limit = { codecs, maxInflatedBytes: 2 * one.length };
    accepted(Buffer.concat([batch, batch]), limit);
    rejected(Buffer.concat([batch, batch, batch]), 'MESSAGE_TOO_LARGE', 'decompress to 21 bytes', limit);
  });
});
