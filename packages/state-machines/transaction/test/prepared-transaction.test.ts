// Two-phase commit by the application (KIP-939).

import { expect } from 'chai';
import { Coordinator, EPOCH_MS, id, PREPARED_MAX_AGE_MS } from './coordinator.ts';
import { add, end, init, prepare, producer } from './requests.ts';

const INVALID = 'INVALID_TXN_STATE';
const CONCURRENT = 'CONCURRENT_TRANSACTIONS';
const TIMEOUT_MS = 60_000;

function prepared(): Coordinator {
  const coordinator = new Coordinator();
  coordinator.send(init());
  coordinator.send(add(producer(0)));
  coordinator.pass(1_000);
  expect(coordinator.responseText(prepare(producer(0)))).to.equal('ok');
  return coordinator;
}

describe('a prepared transaction', () => {
  it('is not aborted by the timeout of its producer, also after a change of coordinator', () => {
    const coordinator = prepared();
    coordinator.pass(PREPARED_MAX_AGE_MS - 1);
    const next = new Coordinator(coordinator.log, coordinator.nowMs);
    for (const each of [coordinator, next]) {
      expect(each.state).to.include({ state: 'Prepared', producerEpoch: 0, timeoutMs: TIMEOUT_MS });
      each.expire();
      expect(each.responseText(end(producer(0), 'commit'))).to.deep.equal(producer(1));
      expect(each.decided[0]!.transaction.state).to.equal('PrepareCommit');
    }
  });

  it('is prepared only when that is committed', () => {
    const coordinator = new Coordinator();
    coordinator.send(init());
    coordinator.send(add(producer(0)));
    coordinator.commitsAtOnce = false;
    expect(coordinator.responseText(prepare(producer(0)))).to.equal(undefined);
    expect(coordinator.responseText(prepare(producer(0))), 'repeated').to.equal(undefined);
    coordinator.fail();
    expect(coordinator.state.state).to.equal('Ongoing');
    coordinator.commitsAtOnce = true;
    coordinator.pass(TIMEOUT_MS);
    expect(coordinator.state.state).to.equal('PrepareAbort');
    expect(coordinator.responseText(prepare(producer(0)))).to.equal(INVALID);
  });

  it('accepts no more partitions, and only the first decision', () => {
    const coordinator = prepared();
    expect(coordinator.responseText(prepare(producer(0)))).to.equal('ok');
    expect(coordinator.responseText(add(producer(0), 1))).to.equal(INVALID);
    expect(coordinator.responseText(prepare(producer(1)))).to.equal('PRODUCER_FENCED');
    coordinator.send(end(producer(0), 'abort'));
    coordinator.writeMarkers();
    expect(coordinator.responseText(end(producer(0), 'abort'))).to.deep.equal(producer(1));
    expect(coordinator.responseText(end(producer(0), 'commit'))).to.equal(INVALID);
    coordinator.send(add(producer(1)));
    // The answer belongs to the transaction before.
    expect(coordinator.responseText(end(producer(0), 'commit'))).to.equal('PRODUCER_FENCED');
  });

  it('is kept for a new producer that requests it, and otherwise aborted', () => {
    const coordinator = prepared();
    expect(coordinator.responseText(init(undefined, TIMEOUT_MS, true))).to.equal(INVALID);
    expect(coordinator.responseText(init(producer(0), TIMEOUT_MS, true))).to.equal(INVALID);
    expect(coordinator.state.state).to.equal('Prepared');
    expect(coordinator.responseText(init())).to.equal('CONCURRENT_TRANSACTIONS');
    expect(coordinator.state.state).to.equal('PrepareAbort');
  });

  it('needs no records, and still has an epoch of its own', () => {
    const coordinator = new Coordinator();
    coordinator.send(init());
    for (const epoch of [0, 1]) {
      expect(coordinator.responseText(prepare(producer(epoch)))).to.equal('ok');
      expect(coordinator.state.partitions.size).to.equal(0);
      expect(coordinator.responseText(end(producer(epoch), 'commit'))).to.deep.equal(producer(epoch + 1));
    }
  });

  it('cannot be committed after its maximum age, even if the coordinator has not aborted it yet', () => {
    const coordinator = prepared();
    coordinator.nowMs += PREPARED_MAX_AGE_MS;
    expect(coordinator.responseText(end(producer(0), 'commit'))).to.equal(CONCURRENT);
    expect(coordinator.abandoned).to.deep.equal([id]);
    coordinator.writeMarkers();
    expect(coordinator.responseText(end(producer(0), 'commit'))).to.equal(INVALID);
    coordinator.pass(0);
    expect(coordinator.abandoned).to.deep.equal([id]);
  });

  it('is aborted and reported when it is older than transaction.prepared.max.age.ms', () => {
    const coordinator = prepared();
    coordinator.pass(PREPARED_MAX_AGE_MS - 1);
    expect(coordinator.abandoned).to.deep.equal([]);
    coordinator.pass(1);
    expect(coordinator.abandoned).to.deep.equal([id]);
    expect(coordinator.state.state).to.equal('PrepareAbort');
    expect(coordinator.responseText(end(producer(0), 'commit'))).to.equal(INVALID);
  });

  it('is not aborted as soon as a new coordinator starts, because the application could not report the outcome before', () => {
    const dayMs = 24 * 3_600_000;
    const next = new Coordinator(prepared().log, 0, EPOCH_MS + 2 * dayMs);
    next.pass(3_600_000 - 1);
    expect(next.abandoned).to.deep.equal([]);
    expect(next.checkBacks('pay')).to.have.lengthOf(1);
    next.pass(1);
    expect(next.abandoned).to.deep.equal([id]);
  });
});

describe('questions about prepared transactions', () => {
  it('begin after the timeout of the producer, back off longer each time, and end with the transaction', () => {
    const coordinator = prepared();
    const requestedAt: number[] = [];
    for (let second = 0; second < 1_000; second++) {
      if (coordinator.checkBacks('pay').length > 0) requestedAt.push(second);
      expect(coordinator.checkBacks(), 'only one producer is asked').to.deep.equal([]);
      coordinator.pass(1_000);
    }
    expect(requestedAt).to.deep.equal([60, 70, 90, 130, 210, 370, 690]);
    coordinator.pass(2_000_000);
    coordinator.send(end(producer(0), 'commit'));
    expect(coordinator.checkBacks()).to.deep.equal([]);
  });

  it('concern only the IDs that the producer may decide about', () => {
    const coordinator = prepared();
    coordinator.pass(TIMEOUT_MS);
    expect(coordinator.checkBacks('orders-')).to.deep.equal([]);
    expect(coordinator.checkBacks('payments')).to.deep.equal([id]);
  });

  it('continue if the answer could not be written', () => {
    const coordinator = prepared();
    coordinator.pass(TIMEOUT_MS);
    coordinator.commitsAtOnce = false;
    coordinator.send(end(producer(0), 'commit'));
    expect(coordinator.checkBacks()).to.deep.equal([]);
    coordinator.fail();
    expect(coordinator.checkBacks()).to.deep.equal([id]);
  });
});
