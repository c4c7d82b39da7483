// The responses of InitProducerId with a transactional ID, as seen with Kafka 4.3.1.

import type { ProducerEpoch } from '@tidemark/core';
import { encodeTransactionRecord } from '@tidemark/transaction';
import { expect } from 'chai';
import { Coordinator, FIRST_PRODUCER_ID, id } from './coordinator.ts';
import { add, end, init, producer } from './requests.ts';

const CONCURRENT = 'CONCURRENT_TRANSACTIONS';

/** A coordinator with a producer at epoch 3. */
function started(): Coordinator {
  const coordinator = new Coordinator();
  for (let epoch = 0; epoch <= 3; epoch++) coordinator.send(init());
  return coordinator;
}

describe('InitProducerId', () => {
  it('assigns a producer ID with epoch 0 to a new transactional ID', () => {
    expect(new Coordinator().responseText(init())).to.deep.equal(producer(0));
  });

  it('raises the epoch of an idle one', () => {
    expect(started().responseText(init())).to.deep.equal(producer(4));
  });

  it('first aborts an open transaction: the marker has epoch n+1, the new producer n+2', () => {
    const coordinator = started();
    coordinator.send(add(producer(3)));
    expect(coordinator.responseText(init())).to.equal(CONCURRENT);
    expect(coordinator.responseText(init())).to.equal(CONCURRENT);
    expect(coordinator.decided.map(({ transaction }) => transaction)[0]).to.include({
      state: 'PrepareAbort',
      producerEpoch: 4,
    });
    coordinator.writeMarkers();
    expect(coordinator.responseText(init())).to.deep.equal(producer(5));
  });

  it('cannot be delayed by the earlier producer, which does not get another epoch', () => {
    const coordinator = started();
    coordinator.send(add(producer(3)));
    expect(coordinator.responseText(init())).to.equal(CONCURRENT);
    for (const outcome of ['abort', 'commit'] as const) {
      expect(coordinator.responseText(end(producer(3), outcome))).to.equal('PRODUCER_FENCED');
    }
    coordinator.writeMarkers();
    for (const outcome of ['abort', 'commit'] as const) {
      expect(coordinator.responseText(end(producer(3), outcome))).to.equal('PRODUCER_FENCED');
    }
    expect(coordinator.responseText(init())).to.deep.equal(producer(5));
  });

  it('continues with n+1 for a producer that names itself', () => {
    const coordinator = started();
    coordinator.send(add(producer(3)));
    expect(coordinator.responseText(init(producer(3)))).to.equal(CONCURRENT);
    coordinator.writeMarkers();
    expect(coordinator.responseText(init(producer(3)))).to.deep.equal(producer(4));
  });

  it('responds to a repeated request with the same epoch, also after a change of coordinator', () => {
    const coordinator = started();
    expect(coordinator.responseText(init(producer(3)))).to.deep.equal(producer(4));
    expect(coordinator.responseText(init(producer(3)))).to.deep.equal(producer(4));
    expect(new Coordinator(coordinator.log).responseText(init(producer(3)))).to.deep.equal(producer(4));
  });

  it('rejects a producer that another one has replaced', () => {
    for (const state of ['idle', 'open']) {
      const coordinator = started();
      if (state === 'open') coordinator.send(add(producer(3)));
      expect(coordinator.responseText(init(producer(2))), state).to.equal('PRODUCER_FENCED');
      expect(coordinator.responseText(init(producer(3, 7))), state).to.equal('PRODUCER_FENCED');
    }
    const coordinator = started();
    coordinator.send(add(producer(3)));
    coordinator.send(init());
    coordinator.writeMarkers();
    expect(coordinator.responseText(init(producer(3)))).to.equal('PRODUCER_FENCED');
  });

  it('rejects timeouts above transaction.max.timeout.ms, and empty IDs', () => {
    expect(started().responseText(init(undefined, 900_001))).to.equal('INVALID_TRANSACTION_TIMEOUT');
    expect(started().responseText(init(undefined, 0))).to.equal('INVALID_TRANSACTION_TIMEOUT');
    expect(started().send(init(), '' as never)).to.include({ error: 'INVALID_REQUEST' });
  });
});

describe('the epochs of a producer ID', () => {
  const LAST = 32_766;
  const replaced = producer(0, FIRST_PRODUCER_ID + 1);

  /** A coordinator with a producer at the last epoch. */
  function last(): Coordinator {
    const first = started();
    const value = { ...first.state, producerEpoch: LAST as ProducerEpoch };
    const coordinator = new Coordinator([encodeTransactionRecord({ transactionalId: id, value })]);
    // The ID that the producer has.
    coordinator.skipProducerIds(1);
    return coordinator;
  }

  it('end with a new producer ID in the response to EndTxn, and to its repetition', () => {
    const coordinator = last();
    coordinator.send(add(producer(LAST)));
    expect(coordinator.responseText(end(producer(LAST), 'commit'))).to.deep.equal(replaced);
    // The producer may begin its next transaction before the markers are written.
    expect(coordinator.responseText(add(replaced))).to.equal(CONCURRENT);
    expect(coordinator.responseText(end(replaced, 'abort'))).to.equal(CONCURRENT);
    coordinator.writeMarkers();
    expect(coordinator.responseText(end(producer(LAST), 'commit'))).to.deep.equal(replaced);
    expect(coordinator.responseText(add(replaced))).to.equal('ok');
  });

  it('end with an error that names the cause, if another producer has started after a commit', () => {
    const coordinator = last();
    coordinator.send(add(producer(LAST)));
    coordinator.send(end(producer(LAST), 'commit'));
    coordinator.writeMarkers();
    expect(coordinator.responseText(init())).to.deep.equal({ ...replaced, producerEpoch: 1 });
    expect(coordinator.responseText(end(producer(LAST), 'commit'))).to.equal('PRODUCER_FENCED');
  });

  it('end with a new producer ID from InitProducerId', () => {
    const coordinator = last();
    expect(coordinator.responseText(init(producer(LAST)))).to.deep.equal(replaced);
    expect(coordinator.responseText(init(producer(LAST)))).to.deep.equal(replaced);
  });

  it('leave one for the coordinator, which fences a producer with it', () => {
    const coordinator = last();
    coordinator.send(add(producer(LAST)));
    coordinator.pass(60_000);
    expect(coordinator.decided[0]!.transaction).to.include({ producerEpoch: LAST + 1 });
    coordinator.writeMarkers();
    expect(coordinator.responseText(end(producer(LAST), 'abort'))).to.deep.equal(replaced);
  });
});
