// Offsets that arrive after the marker of their transaction are rejected.

import { expect } from 'chai';
import type { ProducerEpoch, ProducerId } from '@tidemark/core';
import { MarkerEpochs } from '../src/group/marker-epochs.ts';

const marker = (producerEpoch: number, coordinatorEpoch = 1) => ({
  producerId: 7 as ProducerId,
  producerEpoch: producerEpoch as ProducerEpoch,
  coordinatorEpoch,
  transactionVersion: 2 as const,
  committed: false,
});

describe('MarkerEpochs', () => {
  it('rejects offsets of a transaction that has ended, but not those of the next one', () => {
    const epochs = new MarkerEpochs();
    expect(epochs.checkOffsets(7, 1)).to.equal(undefined);
    expect(epochs.check(marker(2))).to.equal(undefined);
    expect(epochs.checkOffsets(7, 1)?.error).to.equal('INVALID_PRODUCER_EPOCH');
    expect(epochs.checkOffsets(7, 2)).to.equal(undefined);
    expect(epochs.checkOffsets(8, 1), 'another producer').to.equal(undefined);
  });

  it('still rejects them after a late copy of an earlier marker', () => {
    const epochs = new MarkerEpochs();
    epochs.check(marker(3));
    expect(epochs.check(marker(2))).to.equal(undefined);
    expect(epochs.checkOffsets(7, 2)?.error).to.equal('INVALID_PRODUCER_EPOCH');
  });

  it('rejects markers of a replaced coordinator', () => {
    const epochs = new MarkerEpochs();
    epochs.check(marker(2, 5));
    expect(epochs.check(marker(3, 4))?.error).to.equal('TRANSACTION_COORDINATOR_FENCED');
  });
});
