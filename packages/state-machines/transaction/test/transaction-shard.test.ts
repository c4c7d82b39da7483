import { expect } from 'chai';
import { listPartitions, type TransactionalId } from '@tidemark/transaction';
import { Coordinator, EPOCH_MS } from './coordinator.ts';
import { add, end, init, producer, verify } from './requests.ts';

const CONCURRENT = 'CONCURRENT_TRANSACTIONS';

function started(): Coordinator {
  const coordinator = new Coordinator();
  coordinator.send(init());
  return coordinator;
}

describe('a transaction', () => {
  it('writes a record when it begins, when its outcome is decided, and when it is complete', () => {
    const coordinator = started();
    coordinator.send(add(producer(0)));
    coordinator.send(add(producer(0)));
    expect(coordinator.state).to.include({ state: 'Ongoing', producerEpoch: 0 });
    coordinator.send(end(producer(0), 'commit'));
    expect(coordinator.state).to.include({ state: 'PrepareCommit', producerEpoch: 1 });
    expect(listPartitions(coordinator.state.partitions)).to.deep.equal([{ topic: 'orders', partition: 0 }]);
    coordinator.writeMarkers();
    expect(coordinator.state).to.include({ state: 'CompleteCommit', producerEpoch: 1 });
    expect(coordinator.state.partitions.size).to.equal(0);
    expect(coordinator.log).to.have.length(4);
  });

  it('adds several partitions at once, and leaves its earlier state unchanged', () => {
    const coordinator = started();
    coordinator.send(add(producer(0), 1));
    const before = coordinator.state.partitions;
    const partitions = [0, 1, 2, 2].flatMap((partition) => add(producer(0), partition).partitions);
    coordinator.send({ ...add(producer(0)), partitions });
    expect([...coordinator.state.partitions.get('orders')!]).to.have.members([0, 1, 2]);
    expect([...before.get('orders')!]).to.deep.equal([1]);
  });

  it('accepts partitions of the current producer only, and no other ones while it is being completed', () => {
    const coordinator = started();
    for (const send of [add, verify]) {
      expect(coordinator.responseText(send(producer(0, 7)))).to.equal('INVALID_PRODUCER_ID_MAPPING');
      expect(coordinator.responseText(send(producer(1)))).to.equal('PRODUCER_FENCED');
    }
    coordinator.send(add(producer(0)));
    expect(coordinator.responseText(verify(producer(0)))).to.equal('ok');
    expect(coordinator.responseText(verify(producer(0), 1))).to.equal('TRANSACTION_ABORTABLE');
    coordinator.send(end(producer(0), 'commit'));
    expect(coordinator.responseText(add(producer(1)))).to.equal(CONCURRENT);
    coordinator.writeMarkers();
    expect(coordinator.responseText(add(producer(1)))).to.equal('ok');
    expect(new Coordinator().responseText(add(producer(0)))).to.equal('INVALID_PRODUCER_ID_MAPPING');
  });

  it('is aborted after its timeout, and its producer can go on by aborting it', () => {
    const coordinator = started();
    coordinator.send(add(producer(0)));
    coordinator.pass(59_999);
    expect(coordinator.state.state).to.equal('Ongoing');
    coordinator.pass(1);
    expect(coordinator.state).to.include({ state: 'PrepareAbort', producerEpoch: 1 });
    coordinator.writeMarkers();
    expect(coordinator.responseText(add(producer(0)))).to.equal('PRODUCER_FENCED');
    expect(coordinator.responseText(end(producer(0), 'commit'))).to.equal('INVALID_TXN_STATE');
    expect(coordinator.responseText(end(producer(0), 'abort'))).to.deep.equal(producer(1));
    expect(coordinator.responseText(add(producer(1)))).to.equal('ok');
  });

  for (const jumpMs of [3_600_000, -3_600_000]) {
    it(`keeps its timeout if the wall clock changes by ${jumpMs / 60_000} minutes`, () => {
      const coordinator = started();
      coordinator.send(add(producer(0)));
      coordinator.epochMs += jumpMs;
      coordinator.send(add(producer(0), 1));
      coordinator.pass(59_999);
      expect(coordinator.state.state).to.equal('Ongoing');
      coordinator.pass(1);
      expect(coordinator.state.state).to.equal('PrepareAbort');
    });
  }

  it('ends within its timeout at the next coordinator, even if the wall clock of that one is behind', () => {
    const open = started();
    open.send(add(producer(0)));
    const next = new Coordinator(open.log, 0, EPOCH_MS - 3_600_000);
    next.pass(60_000);
    expect(next.state.state).to.equal('PrepareAbort');
  });

  it('is decided only when the decision is committed', () => {
    const coordinator = started();
    coordinator.send(add(producer(0)));
    coordinator.commitsAtOnce = false;
    expect(coordinator.responseText(end(producer(0), 'commit'))).to.equal(undefined);
    expect(coordinator.decided).to.have.length(0);
    coordinator.commit();
    expect(coordinator.decided).to.have.length(1);
  });

  it('is open again, with its timeout, if the decision was not written', () => {
    const coordinator = started();
    coordinator.send(add(producer(0)));
    coordinator.commitsAtOnce = false;
    coordinator.send(end(producer(0), 'commit'));
    // This response would be wrong after the failure.
    expect(coordinator.responseText(end(producer(0), 'abort'))).to.equal(CONCURRENT);
    coordinator.fail();
    coordinator.commitsAtOnce = true;
    expect(coordinator.responseText(verify(producer(0)))).to.equal('ok');
    coordinator.pass(60_000);
    expect(coordinator.state.state).to.equal('PrepareAbort');
  });

  it('is aborted again if that was not written', () => {
    const coordinator = started();
    coordinator.send(add(producer(0)));
    coordinator.commitsAtOnce = false;
    coordinator.pass(60_000);
    coordinator.fail();
    expect(coordinator.state.state).to.equal('Ongoing');
    coordinator.commitsAtOnce = true;
    coordinator.pass(0);
    expect(coordinator.state.state).to.equal('PrepareAbort');
  });

  it('confirms a partition only when its record is committed', () => {
    const coordinator = started();
    coordinator.commitsAtOnce = false;
    expect(coordinator.responseText(add(producer(0)))).to.equal(undefined);
    expect(coordinator.responseText(add(producer(0)))).to.equal(undefined);
    coordinator.fail();
    coordinator.commitsAtOnce = true;
    expect(coordinator.state.state).to.equal('Empty');
  });

  it('is continued by the next coordinator', () => {
    const open = started();
    open.send(add(producer(0)));
    const next = new Coordinator(open.log, 30_000);
    expect(next.responseText(verify(producer(0)))).to.equal('ok');
    next.pass(30_000);
    expect(next.state.state).to.equal('PrepareAbort');
    const last = new Coordinator(next.log, next.nowMs);
    last.writeMarkers();
    expect(last.state).to.include({ state: 'CompleteAbort', producerEpoch: 1 });
    expect(new Coordinator(last.log).decided).to.have.length(0);
  });
});

describe('a transactional ID', () => {
  it('expires when it was not used for transactional.id.expiration.ms', () => {
    const coordinator = started();
    coordinator.pass(9_999_999);
    coordinator.expire();
    expect(coordinator.log.at(-1)!.value).not.to.equal(null);
    coordinator.pass(1);
    coordinator.expire();
    expect(coordinator.log.at(-1)!.value).to.equal(null);
    expect(coordinator.responseText(end(producer(0), 'abort'))).to.equal('INVALID_PRODUCER_ID_MAPPING');
  });

  it('does not expire while its transaction is unfinished', () => {
    const coordinator = started();
    coordinator.send(add(producer(0)));
    coordinator.pass(10_000_000);
    coordinator.expire();
    expect(coordinator.state.state).to.equal('PrepareAbort');
  });

  it('is rejected if it is too long to be stored', () => {
    const coordinator = started();
    const tooLong = 'é'.repeat(16_384) as TransactionalId;
    expect(coordinator.send(init(), tooLong)).to.include({ ok: false, error: 'INVALID_REQUEST' });
    expect(coordinator.send(init(), tooLong.slice(1) as TransactionalId)).to.include({ ok: true });
  });
});
