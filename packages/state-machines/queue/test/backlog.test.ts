import { expect } from 'chai';
import { SeededPrng } from '../../raft/test/seeded-prng.ts';
import { addSizes, EMPTY_BACKLOG, overflowPosition, subtractSizes } from '@tidemark/queue';
import { Fixture } from './fixture.ts';

describe('the backlog of a share partition', () => {
  it('has the waiting and retrying records after any change @extended', () => {
    for (let seed = 0; seed < 20; seed++) {
      const prng = new SeededPrng(seed);
      const fixture = new Fixture({ logEnd: 5_000, hasDeadLetters: true, retryDelayMs: () => 100 });
      const { partition } = fixture;
      const gap = prng.pick([2, 50]);
      const offsets = Array.from({ length: 5_000 }, (_, at) => at).filter(() => prng.below(gap) === 0);
      for (const offset of offsets.toReversed()) partition.backlog.add(offset, offset % 7);
      for (let step = 0; step < 40; step++) {
        const near = partition.startOffset + prng.below(40);
        prng.pick<() => unknown>([
          () => fixture.fetch('a', { batches: 3 }),
          () => fixture.say('a', prng.pick(['accept', 'fail', 'reject', 'release']), near),
          () => fixture.pass(prng.below(40_000)),
          () => partition.cancel(near, near),
          () => partition.overflow(near),
          () => partition.logStartMoved(near),
          () => partition.skip({ offset: near + prng.pick([0, 0, 2_100]), keepsLocked: true }),
        ])();
        const waiting = offsets.filter((at) =>
          ['waiting', 'postponed', 'retrying'].includes(partition.jobs.describe(at)?.state ?? ''),
        );
        const bytes = waiting.reduce((sum, at) => sum + (at % 7), 0);
        expect(partition.backlog.size, `seed ${seed}`).to.deep.equal({ records: waiting.length, bytes });
      }
    }
  });

  it('shrinks to the newest records of all partitions, although leaders act on outdated reports', () => {
    for (let seed = 0; seed < 20; seed++) {
      const prng = new SeededPrng(seed);
      const limit = { records: 1 + prng.below(300), bytes: Infinity };
      const leaders = ['a', 'b', 'c'].map((key) => ({ key, backlog: new Fixture().partition.backlog }));
      for (let at = 0; at < 1_000; at++) prng.pick(leaders).backlog.add(at, 1, at);
      const total = () => leaders.map(({ backlog }) => backlog.size).reduce(addSizes, EMPTY_BACKLOG);
      const report = ({ key, backlog }: (typeof leaders)[number]) => ({
        key,
        samples: backlog.samples(backlog.size, subtractSizes(total(), limit)),
      });
      const reports = leaders.map(report);
      for (let step = 0; step < 100; step++) {
        const at = prng.below(3);
        reports[at] = report(leaders[at]!);
        const { key, backlog } = prng.pick(leaders);
        backlog.skipped(0, (backlog.endBefore(overflowPosition(reports, limit)!, key) ?? 0) - 1);
      }
      const oldest = Math.min(...leaders.map((each) => report(each).samples[0]?.offset ?? Infinity));
      expect([total().records, oldest], `seed ${seed}`).to.deep.equal([limit.records, 1_000 - limit.records]);
    }
  });
});
