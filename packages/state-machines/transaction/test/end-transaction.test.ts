// The responses of EndTxn by the state of the transaction, as seen with Kafka 4.3.1.

import type { TransactionState } from '@tidemark/transaction';
import { expect } from 'chai';
import { Coordinator } from './coordinator.ts';
import { add, end, init, producer } from './requests.ts';

const INVALID = 'INVALID_TXN_STATE';
const FENCED = 'PRODUCER_FENCED';
const CONCURRENT = 'CONCURRENT_TRANSACTIONS';
const UNKNOWN = 'INVALID_PRODUCER_ID_MAPPING';

/** A coordinator whose transactional ID is in this state, with epoch 3. */
function coordinatorIn(state: TransactionState, clientVersion: 0 | 2 = 2): Coordinator {
  const coordinator = new Coordinator();
  const startEpoch = clientVersion === 2 && state !== 'Empty' && state !== 'Ongoing' ? 2 : 3;
  for (let epoch = 0; epoch <= startEpoch; epoch++) coordinator.send(init());
  const by = producer(startEpoch);
  if (state !== 'Empty') coordinator.send(add(by, 0, clientVersion));
  if (state.endsWith('Commit')) coordinator.send(end(by, 'commit', clientVersion));
  if (state.endsWith('Abort')) coordinator.send(end(by, 'abort', clientVersion));
  if (state.startsWith('Complete')) coordinator.writeMarkers();
  expect(coordinator.state).to.include({ state, producerEpoch: 3 });
  return coordinator;
}

describe('EndTxn', () => {
  // State, epoch of the request, and the responses to commit and abort. A number is the epoch in a successful
  // response.
  const table: readonly (readonly [TransactionState, number, string | number, string | number])[] = [
    ['Empty', 3, INVALID, 4],
    ['Empty', 2, FENCED, FENCED],
    ['Empty', 4, FENCED, FENCED],
    ['Ongoing', 3, 4, 4],
    ['Ongoing', 2, FENCED, FENCED],
    ['Ongoing', 4, FENCED, FENCED],
    ['PrepareCommit', 3, CONCURRENT, CONCURRENT],
    ['PrepareCommit', 2, CONCURRENT, INVALID],
    ['PrepareAbort', 3, CONCURRENT, CONCURRENT],
    ['PrepareAbort', 2, INVALID, CONCURRENT],
    ['CompleteCommit', 3, INVALID, 4],
    ['CompleteCommit', 2, 3, INVALID],
    ['CompleteCommit', 1, FENCED, FENCED],
    ['CompleteAbort', 3, INVALID, 4],
    ['CompleteAbort', 2, INVALID, 3],
    ['CompleteAbort', 4, FENCED, FENCED],
  ];
  for (const [state, epoch, commit, abort] of table) {
    it(`in ${state} with epoch ${epoch} instead of 3: ${commit} to commit, ${abort} to abort`, () => {
      for (const [outcome, expected] of [
        ['commit', commit],
        ['abort', abort],
      ] as const) {
        const reported = coordinatorIn(state).responseText(end(producer(epoch), outcome));
        expect(reported, outcome).to.deep.equal(typeof expected === 'number' ? producer(expected) : expected);
      }
    });
  }

  const older: readonly (readonly [TransactionState, number, string | number, string | number])[] = [
    ['Empty', 3, INVALID, INVALID],
    ['Ongoing', 3, 3, 3],
    ['Ongoing', 2, FENCED, FENCED],
    ['PrepareCommit', 3, CONCURRENT, INVALID],
    ['PrepareAbort', 3, INVALID, CONCURRENT],
    ['CompleteCommit', 3, 3, INVALID],
    ['CompleteAbort', 3, INVALID, 3],
    ['CompleteAbort', 2, FENCED, FENCED],
  ];
  for (const [state, epoch, commit, abort] of older) {
    it(`of older clients in ${state} with epoch ${epoch}: ${commit} to commit, ${abort} to abort`, () => {
      for (const [outcome, expected] of [
        ['commit', commit],
        ['abort', abort],
      ] as const) {
        const reported = coordinatorIn(state, 0).responseText(end(producer(epoch), outcome, 0));
        expect(reported, outcome).to.deep.equal(typeof expected === 'number' ? producer(expected) : expected);
      }
    });
  }

  it('lets a producer continue whose transaction timed out', () => {
    const coordinator = coordinatorIn('Ongoing');
    coordinator.pass(60_000);
    coordinator.writeMarkers();
    expect(coordinator.responseText(end(producer(3), 'abort'))).to.deep.equal(producer(4));
  });

  it('does not know other producer IDs and transactional IDs', () => {
    expect(new Coordinator().responseText(end(producer(0), 'commit'))).to.equal(UNKNOWN);
    expect(coordinatorIn('Ongoing').responseText(end(producer(3, 7), 'commit'))).to.equal(UNKNOWN);
  });

  it('completes an abort without records at once', () => {
    const coordinator = coordinatorIn('Empty');
    coordinator.send(end(producer(3), 'abort'));
    expect(coordinator.decided).to.have.length(0);
    expect(coordinator.state).to.include({ state: 'CompleteAbort', producerEpoch: 4 });
  });
});
