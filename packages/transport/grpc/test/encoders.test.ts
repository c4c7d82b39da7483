// The hand-written encoders without a decoder of their own. Each message must decode to the same object as
// the one that protobufjs writes from the same values.

import { expect } from 'chai';
import fc from 'fast-check';
import { errorDetail } from '@tidemark/messages';
import { encodeProduceStreamRequest } from '../src/client/produce-request.ts';
import { logService } from '../src/definitions.ts';
import { encodeFetchStreamResponse } from '../src/server/fetch-codec.ts';
import { encodeShareStreamResponse } from '../src/server/share-fetch-codec.ts';

const int32 = fc.integer({ min: -1 });
const int64 = fc.oneof(int32, fc.maxSafeNat());
const text = fc.string({ unit: 'grapheme' });
const flag = fc.boolean();
const list = <Value>(element: fc.Arbitrary<Value>) => fc.array(element, { maxLength: 3 });
const parts = list(fc.uint8Array({ maxLength: 300, size: 'max' }));
const error = text.map((message) => errorDetail('NOT_LEADER_OR_FOLLOWER', message));
const place = { topic: text, topicId: text, partition: int32 };
const redirect = { error, currentLeader: fc.record({ leaderId: int32, leaderEpoch: int32 }) };

type Model<Fields> = { [Name in keyof Fields]: fc.Arbitrary<Fields[Name]> };

/** Objects with all fields of the first model, and some of the second. */
const message = <Always, Sometimes>(always: Model<Always>, sometimes: Model<Sometimes>) =>
  fc
    .tuple(fc.record(always), fc.record(sometimes, { requiredKeys: [] }))
    .map(([first, second]) => ({ ...first, ...second }) as Always & Partial<Sometimes>);

/** Adds the size for our encoder, and the joined parts for protobufjs. */
function withBatches<Result extends { readonly parts: readonly Uint8Array[] }>(result: Result) {
  const batches = Buffer.concat(result.parts);
  return { ...result, batches, sizeBytes: batches.length };
}

describe('the hand-written encoders', () => {
  it('write every field of a produce request like protobufjs', () => {
    const { requestSerialize, requestDeserialize } = logService.ProduceStream;
    const entry = message(
      { ...place, currentLeaderEpoch: fc.integer({ min: -1, max: 3 }), batches: parts },
      { canSplit: flag },
    );
    const fields = { id: int64, acks: fc.constantFrom(0, 1, -1), timeoutMs: int32, entries: list(entry) };
    const request = fc.record({ ...fields, traceparent: text, transactionalId: text, queue: text });
    fc.assert(
      fc.property(request, ({ id, acks, timeoutMs, entries, traceparent, transactionalId, queue }) => {
        const names = [traceparent, transactionalId, queue] as const;
        const encoded = encodeProduceStreamRequest(id, acks, timeoutMs, entries, () => undefined, ...names);
        const bytes = Buffer.alloc(encoded.byteLength);
        encoded.copy(bytes);
        const partitions = entries.map(({ currentLeaderEpoch, batches, canSplit, ...others }) => ({
          ...others,
          ...(currentLeaderEpoch >= 0 && { currentLeaderEpoch }),
          ...(canSplit === true && { canSplit }),
          batches: Buffer.concat(batches),
        }));
        const expected = requestSerialize({
          correlationId: id,
          traceparent,
          request: {
            acks: acks === 0 ? 'ACKS_NONE' : acks === 1 ? 'ACKS_LEADER' : 'ACKS_ALL',
            timeoutMs,
            partitions,
            transactionalId,
            ...(queue !== '' && { queue }),
          },
        });
        expect(requestDeserialize(bytes)).to.deep.equal(requestDeserialize(expected));
      }),
    );
  });

  it('write every field of a fetch response like protobufjs', () => {
    const { responseSerialize, responseDeserialize } = logService.FetchStream;
    const offsets = { highWatermark: int64, lastStableOffset: int64, logStartOffset: int64 };
    const abortedTransactions = list(fc.record({ producerId: int64, firstOffset: int64 }));
    const result = message(
      { ...place, ...offsets, leaderEpoch: int32, positionId: int32, abortedTransactions, parts },
      { ...redirect, filtered: fc.constant(true as const), preferredReadReplica: fc.nat(3) },
    );
    fc.assert(
      fc.property(list(result.map(withBatches)), (results) => {
        const decoded = responseDeserialize(encodeFetchStreamResponse({ results }).toBuffer());
        expect(decoded).to.deep.equal(responseDeserialize(responseSerialize({ results })));
      }),
    );
  });

  it('write every field of a response to a share group member like protobufjs', () => {
    const { responseSerialize, responseDeserialize } = logService.ShareStream;
    const start = fc.constantFrom('report', 'confirm', 'alone');
    const acquired = list(
      message({ firstOffset: int64, lastOffset: int64, deliveryCount: int32 }, { start }),
    );
    const times = { error, throttleMs: int32, lockDurationMs: int32 };
    const fetch = message(
      { results: list(message({ ...place, acquired, parts }, redirect).map(withBatches)) },
      { ...times, waitedMs: int32, deliveryLimit: int32, rateLimited: flag, prefetchLimited: flag },
    );
    const acknowledged = message(place, {
      ...redirect,
      keptOffsets: list(int64),
      cancelledOffsets: list(int64),
    });
    const acknowledge = message({ results: list(acknowledged) }, times);
    const call = fc.oneof(
      fc.record({ correlationId: int64, fetch }),
      fc.record({ correlationId: int64, acknowledge }),
    );
    const cancelled = fc.record({ topicId: text, partition: int32, offsets: list(int64) });
    const withEnumNames = (key: string, value: unknown): unknown =>
      key === 'start' ? `SHARE_START_RULE_${String(value).toUpperCase()}` : value;
    fc.assert(
      fc.property(message({ results: list(call) }, { cancelled, fenced: flag, paused: flag }), (response) => {
        const decoded = responseDeserialize(encodeShareStreamResponse(response).toBuffer());
        const expected = responseSerialize(mapFields(response, withEnumNames) as never);
        expect(decoded).to.deep.equal(responseDeserialize(expected));
      }),
    );
  });
});

/** Returns a copy in which `change` has replaced the value of each field, at all levels. */
function mapFields(value: unknown, change: (key: string, value: unknown) => unknown): unknown {
  if (Array.isArray(value)) return value.map((each) => mapFields(each, change));
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [key, change(key, mapFields(each, change))]),
  );
}
