import { expect } from 'chai';
import fc from 'fast-check';
import {
  failure,
  topicIdFromBytes,
  type BrokerEpoch,
  type ErrorName,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  joinBytes,
  totalByteLength,
} from '@tidemark/core';
import {
  decodeSessionMessage,
  encodeSessionMessage,
  type SessionMessage,
  type SlotResponse,
} from '@tidemark/replication';

const safe = fc.maxSafeNat();
const int32 = fc.nat(2 ** 31 - 1);
const offset = safe as fc.Arbitrary<Offset>;
const epoch = int32 as unknown as fc.Arbitrary<LeaderEpoch>;
const session = fc.record({ brokerEpoch: safe as unknown as fc.Arbitrary<BrokerEpoch>, number: safe });
const bytes = fc.uint8Array({ maxLength: 40 });
const error = fc.constantFrom<ErrorName>('FENCED_LEADER_EPOCH', 'UNKNOWN_SERVER_ERROR', 'STALE_BROKER_EPOCH');
const response: fc.Arbitrary<SlotResponse> = fc.oneof(
  fc
    .record({
      type: fc.constant('batches' as const),
      baseOffset: offset,
      highWatermark: offset,
      logStartOffset: offset,
      bytes,
    })
    .map(({ bytes: part, ...fields }) => ({ parts: [part], sizeBytes: part.length, ...fields })),
  fc.record({ type: fc.constant('progress' as const), highWatermark: offset, logStartOffset: offset }),
  fc.record({ type: fc.constant('diverging' as const), epoch, endOffset: offset }),
  fc.constant({ type: 'copyAgain' as const }),
  fc.record(
    {
      type: fc.constant('outOfRange' as const),
      logStartOffset: offset,
      logEndOffset: offset,
      producers: bytes,
    },
    { requiredKeys: ['type', 'logStartOffset', 'logEndOffset'] },
  ),
  fc.record({
    type: fc.constant('rejected' as const),
    failure: fc
      .tuple(error, fc.string({ unit: 'grapheme' }))
      .map(([name, message]) => failure(name, message)),
  }),
);
const subscription = fc.record({
  slot: safe,
  topicId: fc.uint8Array({ minLength: 16, maxLength: 16 }).map(topicIdFromBytes),
  partition: int32 as unknown as fc.Arbitrary<PartitionIndex>,
  leaderEpoch: epoch,
  fetchOffset: offset,
  lastFetchedEpoch: fc.oneof(epoch, fc.constant(-1 as const)),
  acknowledgeableEnd: offset,
  logStartOffset: offset,
});
const message: fc.Arbitrary<SessionMessage> = fc.oneof(
  fc.record({
    type: fc.constant('follower' as const),
    session,
    sequence: safe,
    creditBytes: safe,
    unsubscribed: fc.array(safe),
    subscribed: fc.array(subscription),
    acknowledged: fc.array(fc.record({ slot: safe, endOffset: offset })),
    logStarts: fc.array(fc.record({ slot: safe, logStartOffset: offset })),
  }),
  fc.record({
    type: fc.constant('leader' as const),
    session,
    sequence: safe,
    responses: fc.array(fc.record({ slot: safe, response })),
  }),
  fc.record({ type: fc.constant('reset' as const), session }),
);

function encodeWhole(each: SessionMessage, prefixBytes?: number): Uint8Array {
  const parts = encodeSessionMessage(each, prefixBytes);
  return joinBytes(parts, totalByteLength(parts));
}

describe('encoded fetch session messages', () => {
  it('round-trip', () => {
    fc.assert(
      fc.property(message, (before) => {
        expect(decodeSessionMessage(encodeWhole(before))).to.deep.equal({
          ok: true,
          message: before,
        });
      }),
    );
  });

  it('contain large batches without a copy, unless these would keep a much larger buffer in memory', () => {
    const filled = (length: number, value: number): Uint8Array => new Uint8Array(length).fill(value);
    const parts = [
      filled(5_000, 1),
      filled(9_000, 2),
      filled(10, 3),
      filled(99_000, 4).subarray(0, 5_000),
      filled(5_000, 5),
    ];
    const messageWith = (batches: readonly Uint8Array[]): SessionMessage => {
      const zero = 0 as Offset;
      const sizeBytes = totalByteLength(batches);
      const each = {
        type: 'batches',
        baseOffset: zero,
        highWatermark: zero,
        logStartOffset: zero,
        parts: batches,
        sizeBytes,
      } as const;
      const responses = [1, 2].map((slot) => ({ slot, response: each }));
      return {
        type: 'leader',
        session: { brokerEpoch: 1 as BrokerEpoch, number: 1 },
        sequence: 0,
        responses,
      };
    };
    const encoded = encodeSessionMessage(messageWith(parts));
    expect(parts.map((part) => encoded.includes(part))).to.deep.equal([true, true, false, false, true]);
    expect(decodeSessionMessage(encodeWhole(messageWith(parts)))).to.deep.equal({
      ok: true,
      message: messageWith([joinBytes(parts, totalByteLength(parts))]),
    });
  });

  it('are decoded without copying their batches', () => {
    const payload = Uint8Array.from({ length: 1000 }, (_, index) => index & 0xff);
    const encoded = encodeWhole({
      type: 'leader',
      session: { brokerEpoch: 1 as BrokerEpoch, number: 1 },
      sequence: 0,
      responses: [
        {
          slot: 1,
          response: {
            type: 'batches',
            baseOffset: 0 as Offset,
            highWatermark: 0 as Offset,
            logStartOffset: 0 as Offset,
            parts: [payload],
            sizeBytes: payload.length,
          },
        },
      ],
    });
    const decoded = decodeSessionMessage(encoded);
    if (!decoded.ok || decoded.message.type !== 'leader') throw new Error('not decoded');
    const [first] = decoded.message.responses;
    if (first?.response.type !== 'batches') throw new Error('no batches');
    expect(first.response.parts[0]).to.deep.equal(payload);
    expect(first.response.parts[0]!.buffer).to.equal(encoded.buffer);
  });

  it('never cause an exception if they are damaged or random', () => {
    const evaluate = (bytes: Uint8Array) => {
      const decoded = decodeSessionMessage(bytes);
      if (!decoded.ok) expect(decoded.error).to.be.oneOf(['CORRUPT_MESSAGE', 'UNSUPPORTED_VERSION']);
      return decoded.ok;
    };
    fc.assert(fc.property(fc.uint8Array({ maxLength: 100 }), (noise) => void evaluate(noise)));
    fc.assert(
      fc.property(message, fc.nat(), fc.nat(255), (before, where, change) => {
        const encoded = encodeWhole(before);
        expect(evaluate(encoded.subarray(0, where % encoded.length)), 'truncated').to.equal(false);
        expect(evaluate(Uint8Array.of(...encoded, 0)), 'with a surplus byte').to.equal(false);
        encoded[where % encoded.length]! ^= change;
        evaluate(encoded);
      }),
    );
  });

  it('are rejected with an unknown version or type', () => {
    const encoded = encodeWhole({
      type: 'reset',
      session: { brokerEpoch: 1 as BrokerEpoch, number: 1 },
    });
    for (const [at, value] of [
      [0, 2],
      [1, 9],
    ] as const) {
      const changed = Uint8Array.from(encoded);
      changed[at] = value;
      expect(decodeSessionMessage(changed)).to.include({ ok: false, error: 'UNSUPPORTED_VERSION' });
    }
  });

  it('can reserve space for a prefix', () => {
    const reset: SessionMessage = { type: 'reset', session: { brokerEpoch: 1 as BrokerEpoch, number: 1 } };
    expect([...encodeWhole(reset, 2)]).to.deep.equal([0, 0, ...encodeWhole(reset)]);
  });
});
