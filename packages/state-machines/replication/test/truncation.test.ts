import { expect } from 'chai';
import { EpochLog } from './epoch-log.ts';
import { FollowerFixture, logOf } from './follower-fixture.ts';
import { SeededPrng } from './seeded-prng.ts';

function copyOf(log: EpochLog, length = log.records.length): EpochLog {
  const copy = new EpochLog();
  for (const record of log.records.slice(0, length)) copy.push(record);
  return copy;
}

/** Length of the common prefix of two logs. */
function shared(one: EpochLog, other: EpochLog): number {
  const end = one.records.findIndex(({ epoch }, index) => epoch !== other.records[index]?.epoch);
  return end < 0 ? one.records.length : end;
}

/** Five logs after random elections. Each epoch begins once, at the end of some log. */
function histories(prng: SeededPrng): readonly EpochLog[] {
  const logs = Array.from({ length: 5 }, () => new EpochLog());
  for (let epoch = 1; epoch <= 7; epoch++) {
    const leader = prng.pick(logs);
    leader.append(epoch, prng.below(4));
    for (let each = 0; each < 5; each++) {
      // Some of the other replicas follow, some of them only for a while.
      if (prng.chance(40) && logs[each] !== leader) {
        const length = prng.below(leader.records.length + 1);
        if (length >= shared(logs[each]!, leader)) logs[each] = copyOf(leader, length);
      }
    }
  }
  return logs;
}

describe('truncation by leader epochs, never by the high watermark (rule 1)', () => {
  it('KIP-101, scenario 1: a follower that restarts with an outdated high watermark keeps committed records', () => {
    // A leads in epoch 0 and both records are committed, but B knows this only for the first one. B restarts,
    // and A fails immediately.
    const b = new FollowerFixture(logOf('0x2'), 0, 1);
    b.begin();
    expect(b.transcript, 'B does not truncate on its own').to.deep.equal(['asks from 2, epoch 0']);
    // B still has both records when it leads in epoch 1, and A accepts them as its follower.
    b.log.assignLeaderEpoch(1);
    const a = new FollowerFixture(logOf('0x2'), 1, 2).begin().follow(b.log);
    expect(a.transcript).to.deep.equal(['asks from 2, epoch 0', 'is accepted']);
    expect(a.log.history).to.equal('0x2');
    expect(a.hw).to.equal(2);
  });

  it('KIP-101, scenario 2: different logs of the same length are detected and aligned', () => {
    // Both restart after a power failure. B had one record on disk, leads in epoch 1 and appends another. A
    // has two records of epoch 0.
    const b = logOf('0x1 1x1');
    const a = new FollowerFixture(logOf('0x2'), 1, 1).begin().follow(b, 2);
    expect(a.transcript).to.deep.equal([
      'asks from 2, epoch 0',
      'response: epoch 0 ends at 1',
      'truncates to 1',
      'asks from 1, epoch 0',
      'is accepted',
    ]);
    expect(a.log.history).to.equal(b.history);
  });

  it('KIP-279: after fast leader changes the follower truncates epoch by epoch', () => {
    // The follower led in epoch 4, which the leader never saw. The leader was a follower in epoch 3 and leads
    // in epoch 5.
    const leader = logOf('1x4 3x6 5x3');
    const follower = new FollowerFixture(logOf('1x4 2x5 4x3'), 5, 4).begin().follow(leader);
    expect(follower.transcript).to.deep.equal([
      'asks from 12, epoch 4',
      'response: epoch 3 ends at 10',
      // The follower has no epoch 3, so it truncates to the end of its next lower epoch and fetches again.
      'truncates to 9',
      'asks from 9, epoch 2',
      'response: epoch 1 ends at 4',
      'truncates to 4',
      'asks from 4, epoch 1',
      'is accepted',
    ]);
    expect(follower.log.history).to.equal(leader.history);
  });

  it("a follower ahead of its leader in the same epoch truncates to the leader's log end offset", () => {
    const leader = logOf('1x5');
    leader.assignLeaderEpoch(2);
    const follower = new FollowerFixture(logOf('1x8'), 2, 5).begin().follow(leader);
    expect(follower.transcript).to.include.members(['response: epoch 1 ends at 5', 'truncates to 5']);
    expect(follower.log.history).to.equal('1x5');
  });

  it('an epoch in which the follower led without appending is dropped before it fetches (rule 2)', () => {
    // The leader may have more records of epoch 1, which must not follow epoch 2.
    const log = logOf('1x4');
    log.assignLeaderEpoch(2);
    const leader = logOf('1x6 3x1');
    const follower = new FollowerFixture(log, 3, 4).begin();
    expect(follower.transcript).to.deep.equal(['truncates to 4', 'asks from 4, epoch 1']);
    expect(log.latestEpoch).to.equal(1);
    expect(follower.follow(leader).log.history).to.equal('1x6 3x1');
  });

  it('rule 2, KAFKA-7164: a new epoch is validated even if the leader is the same broker', () => {
    // A leads in epoch 1 and loses unsynced records. No other broker takes over, and A leads again in
    // epoch 2.
    const leader = logOf('1x10');
    const follower = new FollowerFixture(logOf('1x4'), 1).begin().follow(leader, 6);
    expect(follower.hw).to.equal(6);
    leader.crash(7);
    leader.assignLeaderEpoch(2);
    leader.append(2, 5);
    follower.transcript.length = 0;
    follower.newEpoch(2).follow(leader, 7);
    expect(follower.transcript).to.deep.equal([
      'asks from 10, epoch 1',
      'response: epoch 1 ends at 7',
      'truncates to 7',
      'asks from 7, epoch 1',
      'is accepted',
    ]);
    expect(follower.log.history).to.equal('1x7 2x5');
  });

  it('any two histories converge without truncating their common prefix', () => {
    for (let seed = 0; seed < 300; seed++) {
      const logs = histories(new SeededPrng(seed));
      for (const mine of logs) {
        for (const other of logs) {
          const leader = copyOf(other);
          leader.assignLeaderEpoch(20);
          const follower = new FollowerFixture(copyOf(mine), 20).begin().follow(leader);
          expect(follower.log.history, `${mine.history} after ${other.history}`).to.equal(leader.history);
          const cuts = follower.transcript.filter((line) => line.startsWith('truncates to '));
          const lowest = Math.min(...cuts.map((line) => Number(line.slice('truncates to '.length))));
          expect(lowest, `${mine.history} after ${other.history}`).to.be.at.least(shared(mine, other));
        }
      }
    }
  });

  it('an unclean election reports lost committed records and lowers the high watermark', () => {
    const leader = logOf('1x3 5x1');
    const follower = new FollowerFixture(logOf('1x10'), 5, 8).begin();
    follower.follow(leader, 3);
    expect(follower.transcript).to.include('truncates to 3, losing committed records');
    expect(follower.hw).to.equal(3);
  });
});

describe("a follower outside its leader's offset range", () => {
  it("restarts at the leader's log start offset if it is behind it", () => {
    const leader = logOf('1x20 2x5');
    leader.deleteBefore(15);
    const follower = new FollowerFixture(logOf('1x10'), 2, 9).begin().follow(leader);
    expect(follower.transcript).to.deep.equal([
      'asks from 10, epoch 1',
      'response: outOfRange',
      'restarts at 15',
      'asks from 15, epoch -1',
      'is accepted',
    ]);
    expect(follower.log.start).to.equal(15);
    expect(follower.log.history).to.equal('1x5 2x5');
    expect(follower.hw).to.equal(25);
  });

  it('discards its diverging records if the leader has already deleted that part of the log', () => {
    // The follower led in epoch 1, and its records from 50 on were never committed. The next leader appended
    // its own records and removed them by retention.
    const leader = logOf('1x50 2x60');
    leader.deleteBefore(90);
    const follower = new FollowerFixture(logOf('1x100'), 2, 50).begin().follow(leader);
    expect(follower.transcript).to.deep.equal([
      'asks from 100, epoch 1',
      'response: epoch 1 ends at 90',
      'truncates to 90',
      'asks from 90, epoch 1',
      'response: outOfRange',
      'restarts at 90',
      'asks from 90, epoch -1',
      'is accepted',
    ]);
    expect([follower.log.start, follower.log.history]).to.deep.equal([90, '2x20']);
  });

  it("sets its high watermark to the leader's log start offset, because deleted records were committed", () => {
    const leader = logOf('1x20 2x5');
    leader.deleteBefore(15);
    const follower = new FollowerFixture(logOf('1x10'), 2, 9).begin();
    follower.respond({
      type: 'outOfRange',
      logStartOffset: leader.logStartOffset,
      logEndOffset: leader.logEndOffset,
    });
    expect(follower.hw).to.equal(15);
  });

  it("restarts if its log is empty and above the leader's log end offset, and reports the loss", () => {
    const leader = logOf('1x5 3x1');
    const follower = new FollowerFixture(logOf('', 50), 3, 50).begin().follow(leader, 6);
    expect(follower.transcript).to.include('restarts at 0, losing committed records');
    expect(follower.log.history).to.equal('1x5 3x1');
  });

  it("does not restart because of the leader's log end offset if it has records", () => {
    const follower = new FollowerFixture(logOf('1x10'), 2, 5).begin();
    follower.respond({ type: 'outOfRange', logStartOffset: 0 as never, logEndOffset: 4 as never });
    expect(follower.transcript.at(-1)).to.equal('waits 1000 ms');
    expect(follower.log.history).to.equal('1x10');
  });
});
