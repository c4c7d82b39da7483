import { isDeepStrictEqual } from 'node:util';
import { expect } from 'chai';
import { MAX_PRODUCE_ENTRIES, TidemarkError } from '@tidemark/core';
import { grpcRequest } from '../../../../test/integration/memory/filled-requests.ts';
import { methodSchemas } from '../src/definitions.ts';
import { withDecodeLimits, type PricedMethod } from '../src/server/decode-limits.ts';
import { serverLogService } from '../src/server/log-service.ts';
import { serverQueueService } from '../src/server/queue-service.ts';
import { serverRecordService } from '../src/server/record-service.ts';
import { EncodedRequest, takeLongRequest } from '../src/server/single-request.ts';
import { decodeInSlices, SLICE_BYTES, SLICE_FIELDS } from '../src/server/sliced-request.ts';

const schemaOf = (name: string) => methodSchemas().find(({ path }) => path.endsWith(`/${name}`))!;
const times = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));
const produceRecords = serverRecordService()['ProduceRecords'] as PricedMethod;
const addJobs = serverQueueService()['AddJobs'] as PricedMethod;
const commit = serverRecordService()['CommitTransaction'] as PricedMethod;
const recordStream = serverRecordService()['ProduceRecordStream'] as PricedMethod;
const produceStream = serverLogService()['ProduceStream'] as PricedMethod;

/** Receives a request as a listener does. */
function receive(
  method: PricedMethod,
  bytes: Buffer,
  pause = () => Promise.resolve(),
): Promise<unknown> | undefined {
  method.requestHeapBytes!(bytes, Infinity);
  return takeLongRequest({ request: new EncodedRequest(bytes, method) }, pause);
}

const errorOf = (method: PricedMethod, request: object): Promise<unknown> =>
  receive(method, method.requestSerialize(request))!.then(
    () => 'no error',
    (error: unknown) => (error instanceof TidemarkError ? error.message : error),
  );

describe('a request that is decoded in slices', () => {
  for (const isNested of [false, true])
    it(`equals the one that is decoded at once, for every RPC${isNested ? ' with nested lists @extended' : ''}`, () => {
      const handwritten = [produceRecords, commit, recordStream, produceStream];
      for (const schema of methodSchemas()) {
        const { path, request, requestSerialize } = schema;
        const { requestDeserialize } = handwritten.find((method) => method.path === path) ?? schema;
        const filling = { entryCount: (isNested ? 8 : 1) * SLICE_FIELDS + 9, isNested, topicId: undefined };
        const bytes = requestSerialize(grpcRequest(request, filling));
        const steps = decodeInSlices(bytes, request, requestDeserialize);
        let step = steps.next();
        while (step.done !== true) step = steps.next();
        expect(isDeepStrictEqual(step.value, requestDeserialize(bytes)), path).to.equal(true);
      }
    });

  it('divides lists at any depth, and neither copies nor changes the bytes', () => {
    const value = Buffer.from('value');
    const headers = times(5_000, (at) => ({ key: `${at}`, value }));
    const records = [{ value }, { value, headers, delayMs: 1 }, ...times(5_000, () => ({ value }))];
    const bytes = commit.requestSerialize({
      writes: [{}, { topic: 'a', records }, {}],
      sequence: { number: 1 },
    });
    const original = Buffer.from(bytes);
    const steps = decodeInSlices(bytes, schemaOf('CommitTransaction').request, (slice) => {
      expect(slice.length).to.be.below(2 * SLICE_BYTES);
      expect(slice.buffer).to.equal(bytes.buffer);
      return commit.requestDeserialize(slice);
    });
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) expect(bytes.equals(original)).to.equal(true);
    expect(isDeepStrictEqual(step.value, commit.requestDeserialize(original))).to.equal(true);
  });

  it('is refused if it sets two fields of a oneof in different slices', async () => {
    const consume = serverRecordService()['ConsumeRecords'] as PricedMethod;
    const join = { topics: times(5_000, () => 'a') };
    expect(await errorOf(consume, { join, heartbeat: {} })).to.contain('only one field of kind');
  });

  it('has the last value of each other field, wherever that is, and pauses between the slices', async () => {
    const records = times(3 * SLICE_FIELDS, (at) => ({ id: `${at}` }));
    const parts = [{ topic: 'a', partition: 0, records }, { acks: 'ACKS_LEADER', topic: 'b' }, { records }];
    const bytes = Buffer.concat(parts.map((part) => produceRecords.requestSerialize(part)));
    let pauseCount = 0;
    const request = await receive(produceRecords, bytes, () => Promise.resolve(void (pauseCount += 1)));
    expect(request).to.deep.equal(produceRecords.requestDeserialize(bytes));
    expect(request).to.include({ topic: 'b', partition: 0, acks: 'ACKS_LEADER' });
    expect(pauseCount).to.be.at.least(6);
  });

  it('can be a transaction of any size that the listener accepts', async () => {
    const bytes = schemaOf('CommitTransaction').requestSerialize({
      writes: [{ records: times(5_000, () => ({ value: Buffer.alloc(1_000) })) }],
    });
    expect(await receive(commit, bytes, () => Promise.resolve()))
      .to.have.property('writes')
      .with.length(1);
  });

  it('is subject to the limits of a whole request', async () => {
    const records = times(MAX_PRODUCE_ENTRIES / 2 + 1, () => ({ headers: [{}] }));
    expect(await errorOf(produceRecords, { records })).to.contain(`at most ${MAX_PRODUCE_ENTRIES}`);
    expect(await errorOf(addJobs, { jobs: times(10_001, () => ({})) })).to.contain('10001 jobs');
    expect(await errorOf(commit, { writes: [{ records }] })).to.contain(`at most ${MAX_PRODUCE_ENTRIES}`);
    expect(await errorOf(recordStream, { write: { records } })).to.contain(`at most ${MAX_PRODUCE_ENTRIES}`);
    const topics = times(5_000, () => 'a'.repeat(249));
    expect(await errorOf(recordStream, { start: { topics } })).to.contain('MESSAGE_TOO_LARGE');
    const partitions = times(30_001, () => ({}));
    expect(await errorOf(produceStream, { request: { partitions } })).to.contain('at most 30000');
    const { DeleteGroups } = withDecodeLimits({ DeleteGroups: schemaOf('DeleteGroups') });
    const groupIds = times(100_000, () => 'g');
    expect(await errorOf(DeleteGroups!, { groupIds })).to.contain('100000 entries');
  });

  it('has long lists, and a decoder whose limits can be checked in advance', () => {
    expect(receive(addJobs, addJobs.requestSerialize({ jobs: [{}] }))).to.equal(undefined);
    const forward = serverLogService()['ForwardProduce'] as PricedMethod;
    const batches = times(9 * SLICE_FIELDS, () => ({}));
    expect(receive(forward, schemaOf('ForwardProduce').requestSerialize({ batches }))).to.equal(undefined);
  });
});
