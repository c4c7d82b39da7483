import { encodeTransactionRecord, type ProducerIdAndEpoch } from '@tidemark/transaction';
import { expect } from 'chai';
import { Coordinator, FIRST_PRODUCER_ID, id } from './coordinator.ts';
import { add, end, init, producer } from './requests.ts';

function run(coordinator: Coordinator, outcome: 'abort' | 'commit', byte: number): void {
  const by = coordinator.responseText(init()) as ProducerIdAndEpoch;
  coordinator.send(add(by));
  coordinator.send({ ...end(by, outcome), commitMetadata: Uint8Array.of(byte) });
  coordinator.writeMarkers();
}

describe('the metadata of a commit', () => {
  it('outlasts an abort, compaction and a change of coordinator', () => {
    const coordinator = new Coordinator();
    run(coordinator, 'commit', 1);
    run(coordinator, 'abort', 2);
    expect(new Coordinator(coordinator.log.slice(-1)).send(init())).to.have.nested.property(
      'commitMetadata[0]',
      1,
    );
  });

  for (const [request, epoch] of [
    ['InitProducerId', 32_764],
    ['EndTxn', 32_765],
  ] as const) {
    it(`outlasts the producer ID when ${request} finds its epochs used up`, () => {
      const first = new Coordinator();
      first.send(init());
      const value = { ...first.state, ...producer(epoch, 7) };
      const coordinator = new Coordinator([encodeTransactionRecord({ transactionalId: id, value })]);
      run(coordinator, 'commit', 1);
      expect(coordinator.send(init())).to.nested.include({
        producerId: FIRST_PRODUCER_ID,
        'commitMetadata[0]': 1,
      });
    });
  }
});
