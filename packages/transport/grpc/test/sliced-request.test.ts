import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import { grpcRequest } from '../../../../test/integration/memory/filled-requests.ts';
import { methodSchemas } from '../src/definitions.ts';
import { withDecodeLimits, type PricedMethod } from '../src/server/decode-limits.ts';
import { MAX_PRODUCE_ITEMS } from '../src/server/produce-codec.ts';
import { serverQueueService } from '../src/server/queue-service.ts';
import { serverRecordService } from '../src/server/record-service.ts';
import { EncodedRequest, takeLongRequest } from '../src/server/single-request.ts';
import { decodeInSlices, SLICE_FIELDS } from '../src/server/sliced-request.ts';

const schemaOf = (name: string) => methodSchemas().find(({ path }) => path.endsWith(`/${name}`))!;
const times = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));
const produceRecords = serverRecordService()['ProduceRecords'] as PricedMethod;
const addJobs = serverQueueService()['AddJobs'] as PricedMethod;

/** Receives a request as a listener does. */
function receive(
  method: PricedMethod,
  bytes: Buffer,
  pause = () => Promise.resolve(),
): Promise<unknown> | undefined {
  method.requestHeapBytes!(bytes, Infinity);
  return takeLongRequest(
    { request: new EncodedRequest(bytes, method.requestDeserialize, method.requestSteps) },
    pause,
  );
}

const errorOf = (method: PricedMethod, request: object): Promise<unknown> =>
  receive(method, method.requestSerialize(request))!.then(
    () => 'no error',
    (error: unknown) => (error instanceof TidemarkError ? error.message : error),
  );

describe('a request that is decoded in slices', () => {
  it('equals the one that is decoded at once, for every RPC', () => {
    for (const { path, request, requestSerialize, requestDeserialize } of methodSchemas()) {
      const filling = { entryCount: SLICE_FIELDS + 9, isNested: false, topicId: undefined };
      const bytes = requestSerialize(grpcRequest(request, filling));
      const steps = decodeInSlices(bytes, request, requestDeserialize);
      let step = steps.next();
      while (step.done !== true) step = steps.next();
      expect(JSON.stringify(step.value), path).to.equal(JSON.stringify(requestDeserialize(bytes)));
    }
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

  it('is subject to the limits of a whole request', async () => {
    const records = times(MAX_PRODUCE_ITEMS / 2 + 1, () => ({ headers: [{}] }));
    expect(await errorOf(produceRecords, { records })).to.contain(`at most ${MAX_PRODUCE_ITEMS}`);
    expect(await errorOf(addJobs, { jobs: times(10_001, () => ({})) })).to.contain('10001 jobs');
    const { DeleteGroups } = withDecodeLimits({ DeleteGroups: schemaOf('DeleteGroups') });
    const groupIds = times(100_000, () => 'g');
    expect(await errorOf(DeleteGroups!, { groupIds })).to.contain('100000 entries');
  });

  it('has long lists, and a decoder whose limits can be checked in advance', () => {
    expect(receive(addJobs, addJobs.requestSerialize({ jobs: [{}] }))).to.equal(undefined);
    const commit = serverRecordService()['CommitTransaction'] as PricedMethod;
    const writes = times(3 * SLICE_FIELDS, () => ({}));
    expect(receive(commit, commit.requestSerialize({ writes }))).to.equal(undefined);
  });
});
