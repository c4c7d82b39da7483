import { expect } from 'chai';
import { encodeInSlices, securityService } from '@tidemark/grpc';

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
});
