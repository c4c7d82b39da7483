import { expect } from 'chai';
import { failure, type LeaderEpoch, type Offset } from '@tidemark/core';
import type { FetchedBatches } from '@tidemark/replication';
import { BACKOFF_MS, FollowerFixture, logOf } from './follower-fixture.ts';

const at = (offset: number) => offset as Offset;
const batches = (changes: Partial<FetchedBatches> = {}): FetchedBatches => ({
  type: 'batches',
  baseOffset: at(5),
  firstBatchOffset: changes.baseOffset ?? at(5),
  lastEpoch: 1 as LeaderEpoch,
  isIntact: true,
  highWatermark: at(5),
  logStartOffset: at(0),
  ...changes,
});
const fixture = () => new FollowerFixture(logOf('1x5'), 1).begin();

describe('the high watermark of a follower (rule 4)', () => {
  it("is the smaller of the leader's high watermark and its own acknowledgeable offset", () => {
    const leader = logOf('1x20');
    const { follower, log, position } = fixture().follow(leader, 12);
    expect(follower.highWatermark).to.equal(12);
    follower.onResponse(
      position!,
      { type: 'progress', highWatermark: at(30), logStartOffset: at(0) },
      log,
      0,
    );
    expect(follower.advance(at(18))).to.equal(true);
    expect(follower.highWatermark).to.equal(18);
    expect(follower.advance(at(18))).to.equal(false);
  });

  it('does not decrease if a new leader has a lower one', () => {
    const scenario = fixture().follow(logOf('1x20'), 12).newEpoch(2);
    scenario.follow(logOf('1x20'), 8);
    expect(scenario.hw).to.equal(12);
  });

  it('does not advance before the leader has accepted the fetch position', () => {
    const scenario = fixture();
    expect(scenario.follower.advance(at(5))).to.equal(false);
    expect(scenario.hw).to.equal(0);
  });
});

describe('appending fetched batches', () => {
  it('accepts batches at the log end offset with a valid epoch', () => {
    expect(fixture().respond(batches()).last.type).to.equal('append');
  });

  it('rejects corrupt batches and fetches again after a backoff', () => {
    const scenario = fixture().respond(batches({ isIntact: false }));
    expect(scenario.transcript).to.deep.equal(['asks from 5, epoch 1', 'waits 1000 ms']);
    expect(scenario.take(scenario.follower.resume(scenario.log, BACKOFF_MS - 1)).last.type).to.equal('none');
    expect(scenario.take(scenario.follower.resume(scenario.log, BACKOFF_MS)).transcript.at(-1)).to.equal(
      'asks from 5, epoch 1',
    );
  });

  it('accepts a batch that starts below the log end offset only into an empty log (DeleteRecords inside a batch)', () => {
    const inside = batches({ firstBatchOffset: at(3) });
    expect(fixture().respond(inside).last.type).to.equal('append');
    const empty = new FollowerFixture(logOf('', 5), 1).begin();
    expect(empty.respond(inside).last).to.deep.equal({ type: 'startInside', firstBatchOffset: 3 });
    expect(empty.follower.state).to.equal('truncating');
  });

  it("rejects batches after a gap or with a newer epoch than the leader's", () => {
    expect(fixture().respond(batches({ baseOffset: at(6) })).last.type).to.equal('wait');
    expect(fixture().respond(batches({ lastEpoch: 2 as LeaderEpoch })).last.type).to.equal('wait');
  });

  it('ignores repeated batches', () => {
    expect(fixture().respond(batches({ baseOffset: at(4) })).last.type).to.equal('none');
  });

  it('fetches again later if the log rejects the batches', () => {
    const scenario = fixture().respond(batches());
    scenario.take(scenario.follower.appendFailed(0));
    expect(scenario.last).to.deep.include({ type: 'wait', untilMs: BACKOFF_MS });
  });
});

describe('truncating a follower', () => {
  it('ignores late responses to earlier requests', () => {
    const scenario = new FollowerFixture(logOf('1x4 2x5'), 3).begin();
    const first = scenario.position!;
    scenario.respond({ type: 'diverging', epoch: 1 as LeaderEpoch, endOffset: at(4) });
    scenario.follow(logOf('1x4 3x9'), 13);
    expect(scenario.log.history).to.equal('1x4 3x9');
    scenario.respond({ type: 'diverging', epoch: 1 as LeaderEpoch, endOffset: at(4) }, first);
    scenario.respond({ type: 'outOfRange', logStartOffset: at(100), logEndOffset: at(200) }, first);
    scenario.respond({ type: 'progress', highWatermark: at(9), logStartOffset: at(9) }, first);
    expect(scenario.log.history).to.equal('1x4 3x9');
    expect(scenario.follower.deletableBefore(scenario.log)).to.equal(undefined);
  });

  it('ignores responses and sends no requests until it is complete', () => {
    const { follower, log, position } = fixture();
    const step = follower.onResponse(
      position!,
      { type: 'diverging', epoch: 1 as LeaderEpoch, endOffset: at(3) },
      log,
      0,
    );
    expect(step).to.deep.equal({ type: 'truncate', to: 3, losesCommitted: false });
    expect(follower.state).to.equal('truncating');
    expect(follower.onResponse(position!, batches(), log, 0).type).to.equal('none');
    expect(follower.requestAgain(log).type).to.equal('none');
    expect(follower.appendFailed(0).type).to.equal('none');
    expect(follower.advance(at(5))).to.equal(false);
    log.truncateTo(3);
    expect(follower.truncated(log)).to.have.nested.property('position.fetchOffset', 3);
  });

  it('lowers the high watermark as soon as it starts', () => {
    const { follower, log, position } = fixture();
    follower.onResponse(position!, { type: 'progress', highWatermark: at(5), logStartOffset: at(0) }, log, 0);
    follower.advance(at(5));
    expect(follower.highWatermark).to.equal(5);
    const step = follower.onResponse(
      position!,
      { type: 'diverging', epoch: 1 as LeaderEpoch, endOffset: at(3) },
      log,
      0,
    );
    expect(step).to.deep.equal({ type: 'truncate', to: 3, losesCommitted: true });
    expect(follower.highWatermark).to.equal(3);
  });
});

describe('a follower whose fetch request is rejected', () => {
  it('waits for new metadata if a retry cannot help (rules 3 and 9)', () => {
    for (const error of ['FENCED_LEADER_EPOCH', 'STALE_BROKER_EPOCH'] as const) {
      const scenario = fixture().respond({ type: 'rejected', failure: failure(error) });
      expect(scenario.last).to.deep.include({ type: 'wait', untilMs: Infinity });
      expect(scenario.take(scenario.follower.resume(scenario.log, 1e9)).last.type).to.equal('none');
      expect(scenario.take(scenario.follower.requestAgain(scenario.log)).last.type).to.equal('none');
    }
  });

  it('retries after replica.fetch.backoff.ms if the leader may not have the latest metadata', () => {
    for (const error of ['UNKNOWN_LEADER_EPOCH', 'NOT_LEADER_OR_FOLLOWER', 'KAFKA_STORAGE_ERROR'] as const) {
      const scenario = fixture().respond({ type: 'rejected', failure: failure(error) });
      expect(scenario.take(scenario.follower.resume(scenario.log, BACKOFF_MS)).last.type).to.equal('fetch');
    }
  });

  it('continues from its current offset in a new session', () => {
    const scenario = fixture().follow(logOf('1x9'));
    scenario.take(scenario.follower.requestAgain(scenario.log));
    expect(scenario.transcript.at(-1)).to.equal('asks from 9, epoch 1');
  });
});

describe("the leader's log start offset", () => {
  it('makes the follower delete its committed records below it', () => {
    const leader = logOf('1x20');
    const scenario = fixture().follow(leader, 10);
    const progress = (logStartOffset: number) =>
      scenario.respond({ type: 'progress', highWatermark: at(10), logStartOffset: at(logStartOffset) });
    expect(scenario.follower.deletableBefore(scenario.log)).to.equal(undefined);
    progress(7);
    expect(scenario.follower.deletableBefore(scenario.log)).to.equal(7);
    progress(15);
    expect(scenario.follower.deletableBefore(scenario.log)).to.equal(10);
  });
});
