import { expect } from 'chai';
import { FlowControlCredit } from '../src/flow-control-credit.ts';
import { MEMORY_PER_STREAM_BYTES } from '../src/gateway-memory.ts';

const recordOf = (buffer: ArrayBuffer) => ({
  keyBytes: null,
  valueBytes: new Uint8Array(buffer, 0, 1),
  headers: [],
});

/** Whether `available` has resolved at the end of this turn. */
async function isAvailable(credit: FlowControlCredit): Promise<boolean> {
  let isPresent = false;
  void credit.available().then(() => (isPresent = true));
  await new Promise((resolve) => setImmediate(resolve));
  return isPresent;
}

describe('the credit of a consuming client', () => {
  it('is used up by records until they are finished', async () => {
    const credit = new FlowControlCredit(2);
    const record = recordOf(new ArrayBuffer(8));
    credit.use(record);
    expect(await isAvailable(credit)).to.equal(true);
    credit.use(record);
    expect(await isAvailable(credit)).to.equal(false);
    credit.finished(1);
    expect(await isAvailable(credit)).to.equal(true);
  });

  it('is used up by the memory of whole batches, once for all of their records', async () => {
    const credit = new FlowControlCredit(100);
    const [small, large] = [MEMORY_PER_STREAM_BYTES / 4, MEMORY_PER_STREAM_BYTES / 2].map(
      (size) => new ArrayBuffer(size),
    );
    for (const buffer of [small!, small!]) credit.use(recordOf(buffer));
    expect(await isAvailable(credit)).to.equal(true);
    credit.use(recordOf(large!));
    expect(await isAvailable(credit)).to.equal(false);
    credit.freed(recordOf(small!));
    credit.freed(recordOf(small!));
    expect(await isAvailable(credit)).to.equal(false);
    credit.freed(recordOf(large!));
    expect(await isAvailable(credit)).to.equal(true);
  });

  it('no longer holds up a closed stream', async () => {
    const credit = new FlowControlCredit(1);
    credit.use(recordOf(new ArrayBuffer(8)));
    const available = credit.available();
    credit.close();
    await available;
  });
});
