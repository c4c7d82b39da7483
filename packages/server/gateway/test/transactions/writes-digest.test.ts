import { expect } from 'chai';
import { digestWrites } from '../../src/transactions/writes-digest.ts';

describe('the digest of a large transaction', () => {
  it('is computed in pieces, and keeps the value that brokers have stored', async () => {
    const records = [10, 300_000, 200_000, 100_000, 10].map((size) => ({
      value: Buffer.alloc(size, 1),
      headers: [{ key: 'a' }],
      id: '',
    }));
    let pauseCount = 0;
    const digest = await digestWrites([{ topic: 'orders', records }], {
      pause: () => void (pauseCount += 1),
    });
    expect([digest.toString('hex'), pauseCount]).to.deep.equal(['5aafda3a162413a488d13ed9', 2]);
  });
});
