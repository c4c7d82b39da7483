import { expect } from 'chai';
import { Coordinator } from './coordinator.ts';
import { add, end, init, prepare, producer } from './requests.ts';

const heartbeat = (epoch: number, isLeaving = false) =>
  ({ type: 'heartbeat', ...producer(epoch), isLeaving }) as const;

function withOpenTransaction(): Coordinator {
  const coordinator = new Coordinator();
  coordinator.send({ ...init(undefined, 3_000), sessionTimeoutMs: 1_000 });
  coordinator.send(add(producer(0)));
  return coordinator;
}

describe('the session of a transactional ID', () => {
  it('ends without a heartbeat of the current producer, also at the next coordinator', () => {
    const coordinator = new Coordinator(withOpenTransaction().log);
    coordinator.pass(999);
    expect(coordinator.responseText(heartbeat(1))).to.equal('PRODUCER_FENCED');
    coordinator.pass(1);
    expect(coordinator.state.state).to.equal('PrepareAbort');
  });

  it('is renewed without a record, but not beyond the timeout of the transaction', () => {
    const coordinator = withOpenTransaction();
    for (let count = 0; count < 3; count++) {
      coordinator.pass(900);
      coordinator.send(heartbeat(0));
    }
    expect(coordinator.log).to.have.length(2);
    coordinator.pass(300);
    expect(coordinator.state.state).to.equal('PrepareAbort');
  });

  it('does not abort a prepared transaction', () => {
    const coordinator = withOpenTransaction();
    coordinator.send(prepare(producer(0)));
    coordinator.pass(2_000);
    expect(coordinator.state.state).to.equal('Prepared');
  });

  it('removes the ID of a producer that leaves, but only after its markers are written', () => {
    const coordinator = withOpenTransaction();
    coordinator.send(end(producer(0), 'commit'));
    expect(coordinator.responseText(heartbeat(1, true))).to.equal('CONCURRENT_TRANSACTIONS');
    coordinator.writeMarkers();
    expect(coordinator.responseText(heartbeat(1, true))).to.equal('ok');
    expect(coordinator.responseText(add(producer(1)))).to.equal('INVALID_PRODUCER_ID_MAPPING');
  });
});
