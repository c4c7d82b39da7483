import { expect } from 'chai';
import type { Connection } from '../../src/connection/transport.ts';
import { mergeRequests } from '../../src/metadata/merged-requests.ts';

/** Asks about each partition at once, checks the answers, and returns the sizes of the requests. */
async function requestSizes(partitions: readonly number[]): Promise<readonly number[]> {
  const questions = partitions.map((partition, id) => ({ topic: 'a', partition, id }));
  const channel = {} as Connection;
  const sizes: number[] = [];
  const request = mergeRequests((_channel, results) => {
    sizes.push(results.length);
    return Promise.resolve({ results });
  });
  const answers = await Promise.all(questions.map((each) => request(channel, [each], 1_000)));
  expect(answers).to.deep.equal(questions.map((each) => ({ results: [each] })));
  return sizes;
}

describe('merged requests', () => {
  it('have a limited size', async () => {
    expect(await requestSizes(Array.from({ length: 600 }, (_, at) => at))).to.deep.equal([500, 100]);
  });

  it('keep two questions about one partition apart', async () => {
    expect(await requestSizes([0, 1, 0])).to.deep.equal([2, 1]);
  });
});
