import { expect } from 'chai';
import { validateFetchPosition, type FetchPosition } from '@tidemark/replication';
import { logOf } from './follower-fixture.ts';
import { e, LeaderFixture, at } from './leader-fixture.ts';

const position = (fetchOffset: number, lastFetchedEpoch: number): FetchPosition => ({
  fetchOffset: at(fetchOffset),
  lastFetchedEpoch: e(lastFetchedEpoch),
});
const evaluate = (log: ReturnType<typeof logOf>, fetchOffset: number, epoch: number) =>
  validateFetchPosition(position(fetchOffset, epoch), log);

describe('the fetch position of a follower (rules 1 and 2)', () => {
  const log = () => logOf('1x4 3x6 5x5');

  it("is accepted anywhere in the leader's history", () => {
    for (const [offset, epoch] of [
      [0, -1],
      [1, 1],
      [4, 1],
      [5, 3],
      [10, 3],
      [11, 5],
      [15, 5],
    ] as const) {
      expect(evaluate(log(), offset, epoch).type, `${offset} in ${epoch}`).to.equal('accepted');
    }
  });

  it('diverges above the end of its last epoch, and the leader returns where that epoch ends', () => {
    expect(evaluate(log(), 5, 1)).to.deep.equal({ type: 'diverging', epoch: 1, endOffset: 4 });
    expect(evaluate(log(), 11, 3)).to.deep.equal({ type: 'diverging', epoch: 3, endOffset: 10 });
    expect(evaluate(log(), 16, 5)).to.deep.equal({ type: 'diverging', epoch: 5, endOffset: 15 });
  });

  it('diverges if the leader never had its last epoch', () => {
    expect(evaluate(log(), 5, 2)).to.deep.equal({ type: 'diverging', epoch: 1, endOffset: 4 });
    expect(evaluate(log(), 4, 4)).to.deep.equal({ type: 'diverging', epoch: 3, endOffset: 10 });
  });

  it('is out of range below the log start offset, whatever its epoch', () => {
    const deleted = log();
    deleted.deleteBefore(6);
    expect(evaluate(deleted, 5, 2)).to.deep.equal({
      type: 'outOfRange',
      logStartOffset: 6,
      logEndOffset: 15,
    });
    expect(evaluate(deleted, 0, -1).type).to.equal('outOfRange');
    expect(evaluate(deleted, 6, -1).type).to.equal('accepted');
  });

  it('is out of range at the log start offset if its last epoch ended earlier', () => {
    const deleted = log();
    deleted.deleteBefore(6);
    expect(evaluate(deleted, 6, 1)).to.deep.equal({
      type: 'outOfRange',
      logStartOffset: 6,
      logEndOffset: 15,
    });
    expect(evaluate(deleted, 7, 1)).to.deep.equal({ type: 'diverging', epoch: 1, endOffset: 6 });
    expect(evaluate(deleted, 6, 3).type).to.equal('accepted');
    deleted.deleteBefore(15);
    expect(evaluate(deleted, 15, 3).type).to.equal('outOfRange');
    expect(evaluate(deleted, 15, 5).type, "the leader's current epoch").to.equal('accepted');
  });

  it("is out of range above the log end offset if the follower's log is empty", () => {
    expect(evaluate(log(), 15, -1).type).to.equal('accepted');
    expect(evaluate(log(), 16, -1).type).to.equal('outOfRange');
  });

  it('is rejected if its last epoch is newer than all epochs of the leader', () => {
    expect(evaluate(log(), 15, 6)).to.have.nested.property('failure.error', 'UNKNOWN_LEADER_EPOCH');
  });
});

describe('a fetch request of a follower', () => {
  it('is rejected with an older or newer leader epoch (rule 3)', () => {
    const fixture = new LeaderFixture();
    expect(fixture.send(2, 0, { epoch: 4 })).to.have.nested.property('failure.error', 'FENCED_LEADER_EPOCH');
    expect(fixture.send(2, 0, { epoch: 6 })).to.have.nested.property('failure.error', 'UNKNOWN_LEADER_EPOCH');
    expect(fixture.send(2, 0).type).to.equal('accepted');
  });

  it('is rejected from a broker without a replica', () => {
    const fixture = new LeaderFixture();
    expect(fixture.send(4, 0)).to.have.nested.property('failure.error', 'NOT_LEADER_OR_FOLLOWER');
    fixture.view.replicas = [...fixture.view.replicas, 4 as never];
    fixture.metadata();
    expect(fixture.send(4, 0).type).to.equal('accepted');
  });

  it('is rejected from an earlier incarnation of the broker (rule 9)', () => {
    const fixture = new LeaderFixture();
    expect(fixture.send(2, 0, { brokerEpoch: 19 })).to.have.nested.property(
      'failure.error',
      'STALE_BROKER_EPOCH',
    );
    expect(fixture.send(2, 0, { brokerEpoch: 21 }).type).to.equal('accepted');
    expect(fixture.send(2, 0, { brokerEpoch: 20 })).to.have.nested.property(
      'failure.error',
      'STALE_BROKER_EPOCH',
    );
  });
});
