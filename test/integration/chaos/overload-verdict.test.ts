// The overload test must pass a cluster that just meets each target, and name each target that is missed.
import { expect } from 'chai';
import type { Tally } from '@tidemark/bench';
import {
  missedInAudit,
  missedInRestart,
  missedUnderOverload,
  shortfall,
  type Leadership,
  type OverloadOutcome,
} from '../../../tools/chaos/overload/verdict.ts';

const tally = (succeeded: number, offered: number): Tally => ({
  offered: 2 * offered,
  succeeded: 2 * succeeded,
  perSecond: [succeeded, succeeded],
  failures: {},
  cpuSeconds: 0,
});

/** Node 1 leads the first partition, node 2 the second, and so on. */
const leadership = (epochs: readonly number[], term = 1): Leadership => ({
  term,
  partitions: Object.fromEntries(
    epochs.map((leaderEpoch, at) => [`topic-${at}`, { leaderId: at + 1, leaderEpoch }]),
  ),
});

const UNHARMED = { before: leadership([0, 0, 0]), after: leadership([0, 0, 0]), peakRssBytes: [2 ** 30] };
const JUST_ENOUGH: OverloadOutcome = {
  ...UNHARMED,
  capacity: 1_000,
  factor: 2,
  hasTargets: true,
  tally: tally(800, 2_000),
  lightClients: { produce: tally(99, 100) },
  endedStreams: {},
};

describe('the verdict of the overload test', () => {
  const missed = (changes: Partial<OverloadOutcome>) => missedUnderOverload({ ...JUST_ENOUGH, ...changes });

  it('requires a record for each write with status 200, and none for a refused one', () => {
    const audit = { acknowledged: 10, refused: 5, unknown: 2, missing: 0, unexpected: 0 };
    expect(missedInAudit(audit)).to.deep.equal([]);
    expect(missedInAudit({ ...audit, missing: 1, unexpected: 2 })).to.deep.equal([
      '1 of 10 writes with status 200 have no record',
      'records that were refused or stored twice: 2',
    ]);
  });

  it('requires 0.8 of the capacity at twice the capacity, and 0.5 at five times', () => {
    expect(missed({})).to.deep.equal([]);
    expect(missed({ tally: tally(790, 2_000) })).to.deep.equal([
      '0.79 of the capacity succeeded, less than 0.8',
    ]);
    expect(missed({ factor: 5, tally: tally(500, 5_000) })).to.deep.equal([]);
    expect(missed({ factor: 5, tally: tally(490, 5_000) })).to.have.length(1);
  });

  it('does not count calls that succeed after the phase', () => {
    expect(missed({ tally: { ...tally(700, 2_000), succeeded: 4_000 } })).to.have.length(1);
  });

  it('judges a load without targets only by its harm to others', () => {
    const failing = { hasTargets: false, tally: tally(0, 2_000) };
    expect(missed(failing)).to.deep.equal([]);
    expect(missed({ ...failing, endedStreams: { reader: 2, worker: 1 } })).to.deep.equal([
      'streams of other clients ended: 3',
    ]);
  });

  it('fails if a light client has less than 99 % successes, or has made no calls', () => {
    for (const jobs of [tally(98, 100), tally(0, 0)])
      expect(missed({ lightClients: { produce: tally(100, 100), jobs } }).join()).to.include('"jobs"');
  });

  it('notices a fenced node that leads again, an election of the controller, and too much memory', () => {
    expect(missed({ after: leadership([0, 2, 0]) }).join()).to.include('node 2 was fenced');
    expect(missed({ after: leadership([0, 0, 0], 2) }).join()).to.include('controller');
    expect(missed({ peakRssBytes: [1, 2 ** 30 + 1] })).to.deep.equal(['node 2 used over 1 GiB']);
  });

  it('says so if the generator could not offer the rate', () => {
    expect(shortfall(JUST_ENOUGH)).to.equal(undefined);
    expect(shortfall({ ...JUST_ENOUGH, factor: 5 })).to.include('only 2,000 of 5,000');
  });

  it('lets only the restarted node lose its partitions, and requires the streams within 25 s', () => {
    const restart = { ...UNHARMED, restartedId: 3, returnSeconds: 25, after: leadership([0, 0, 1], 2) };
    expect(missedInRestart(restart)).to.deep.equal([]);
    expect(missedInRestart({ ...restart, after: leadership([1, 0, 1]) }).join()).to.include('node 1');
    for (const returnSeconds of [25.1, undefined])
      expect(missedInRestart({ ...restart, returnSeconds })).to.have.length(1);
  });
});
