import { expect } from 'chai';
import { acceptsEncoded, clusterService, encodeInSlices, securityService } from '@tidemark/grpc';
import { serverClusterService } from '../src/server/cluster-service.ts';
import { serverRecordService } from '../src/server/record-service.ts';

describe('a response that is encoded in slices', () => {
  it('pauses before each slice, and decodes like the whole response', async () => {
    const { responseSerialize, responseDeserialize } = securityService.CreateAcls;
    const results = Array.from({ length: 1_000 }, (_, code) => (code % 2 === 0 ? {} : { error: { code } }));
    const response = { results, unenforced: true };
    let pauseCount = 0;
    const work = {
      pause: (): undefined => {
        pauseCount += 1;
      },
    };
    const encoded = await encodeInSlices(response, work, responseSerialize);
    expect(pauseCount).to.equal(16);
    expect(responseDeserialize(responseSerialize(encoded))).to.deep.equal(
      responseDeserialize(responseSerialize(response)),
    );
  });

  it('can be the receipts of a write', async () => {
    const response = { receipts: Array.from({ length: 300 }, (_, offset) => ({ partition: 1, offset })) };
    for (const name of ['ProduceRecords', 'CommitTransaction']) {
      const { responseSerialize } = serverRecordService()[name]!;
      expect(acceptsEncoded(responseSerialize)).to.equal(true);
      const sliced = await encodeInSlices(response, { pause: () => undefined }, responseSerialize);
      expect(responseSerialize(sliced)).to.deep.equal(responseSerialize(response));
    }
  });

  it('can be metadata, whose shared topics and errors keep their order', async () => {
    const { responseSerialize } = serverClusterService()['GetMetadata']!;
    const plain = clusterService.GetMetadata;
    const topics = Array.from({ length: 300 }, (_, at) =>
      at % 100 > 96 ? Object.freeze({ name: `${at}` }) : { name: `${at}`, error: { code: 3 } },
    );
    const response = { nodeId: 1, topics };
    const expected = plain.responseDeserialize(plain.responseSerialize(response));
    expect(acceptsEncoded(responseSerialize)).to.equal(true);
    const sliced = await encodeInSlices(response, { pause: () => undefined }, responseSerialize);
    for (const each of [response, sliced])
      expect(plain.responseDeserialize(responseSerialize(each))).to.deep.equal(expected);
  });
});
