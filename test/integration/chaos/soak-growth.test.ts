// The growth check of the soak test must accept the figures of a healthy run, and find leaks that are added
// to them.
import { expect } from 'chai';
import { FIGURES } from '../../../tools/chaos/soak/figures.ts';
import { findGrowth } from '../../../tools/chaos/soak/growth.ts';

type Curve = (minute: number) => number;

const steps =
  (minutes: number, values: readonly number[]): Curve =>
  (minute) =>
    values[Math.ceil(minute / minutes) - 1]!;

/** Medians of ten minutes from a run of two hours. Both figures end where they began, yet the run failed. */
const WITHOUT_TREND = {
  __transaction_state: [94, 86, 81, 74, 68, 85, 91, 92, 88],
  bucket: [6.7, 6.8, 6.7, 6.3, 6.0, 5.7, 5.7, 6.1, 6.9].map((mebibytes) => mebibytes * 1_024),
};

/**
 * The first hour of the same run, read from its plots, and the leak per hour that the check must find in it.
 */
const FIRST_HOUR: Readonly<Record<string, readonly [healthy: Curve, leak: number]>> = {
  heap: [steps(5, [51.3, 55.2, 56.3, 57, 58, 58.8, 59.5, 60.4, 59, 59.6, 59.9, 60.5]), 6],
  external: [steps(5, [5.4, 7.5, 8.7, 9.7, 10, 9.3, 9.3, 8.8, 8.5, 8.8, 9.6, 9.6]), 12],
  rss: [steps(5, [258, 284, 296, 299, 302, 303, 521, 530, 532, 537, 540, 542]), 50],
  bucket: [steps(5, [1911, 4994, 6659, 7018, 6934, 7092, 7054, 6699, 6924, 6785, 6710, 6269]), 4_000],
  objects: [steps(5, [94, 236, 303, 324, 312, 298, 306, 304, 311, 302, 312, 279]), 160],
  clients: [steps(5, [67, 70.4, 71.7, 72.4, 73.4, 73.4, 74.3, 74.8, 75, 75.6, 76.3, 75.9]), 10],
};

/** Judges one figure. Node 1 is never restarted. */
function growthOf(figure: string, node1: Curve, node2?: Curve, hours = 1): string[] {
  const samples = Array.from({ length: 225 * hours }, (_, at) => {
    const minute = ((at + 1) * 16) / 60;
    return {
      minute,
      values: { [figure]: { 'node 1': node1(minute), ...(node2 && { 'node 2': node2(minute) }) } },
    };
  });
  return findGrowth(samples, 'node 1', { [figure]: FIGURES[figure]! });
}

describe('the growth check of the soak test', () => {
  for (const [figure, medians] of Object.entries(WITHOUT_TREND)) {
    const hours = [0, 1, 2, 3].map((first) => medians.slice(first, first + 6));

    it(`accepts the recovery of ${figure} from a dip, which the former rule took for growth`, () => {
      // The former rule saw only the second half, and accepted any rise as one of its two steps.
      const [amount, fraction] = FIGURES[figure]!.noise!;
      const failsFormerRule = ([, , , first = 0, second = 0, third = 0]: number[]): boolean =>
        first < second && second < third && third - first > Math.max(amount, fraction * first);
      expect(hours.some(failsFormerRule)).to.equal(true);
      for (const hour of hours) expect(growthOf(figure, steps(10, hour))).to.deep.equal([]);
    });

    it(`finds a leak of 2 % per minute in the same values of ${figure}`, () => {
      for (const hour of hours)
        expect(
          growthOf(figure, (minute) => steps(10, hour)(minute) + 0.02 * medians[0]! * minute),
        ).to.have.length(1);
    });
  }

  for (const [figure, [healthy, leak]] of Object.entries(FIRST_HOUR)) {
    it(`accepts the measured warm-up of ${figure}, but not with a leak of ${leak} per hour`, () => {
      expect(growthOf(figure, healthy)).to.deep.equal([]);
      expect(growthOf(figure, (minute) => healthy(minute) + (leak * minute) / 60)).to.have.length(1);
    });
  }

  it('finds one leaked descriptor or timer per fault, and a leak that begins in the second half', () => {
    expect(growthOf('descriptors', (minute) => 225 + Math.floor(minute))).to.have.length(1);
    expect(growthOf('timers', (minute) => 65 + Math.floor(minute))).to.have.length(1);
    expect(growthOf('timers', (minute) => 65 + 2 * Math.max(0, minute - 38)).join()).to.include(
      'second half',
    );
  });

  it('finds a leak below the sawtooth of compaction, also on a node whose disk is replaced', () => {
    const sawtooth: Curve = (minute) => (Math.floor(minute) % 23 === 5 ? 0 : 30 + 40 * (minute % 1));
    expect(growthOf('__schedules', sawtooth, sawtooth)).to.deep.equal([]);
    expect(growthOf('__schedules', sawtooth, (minute) => sawtooth(minute) + minute).join()).to.include(
      'node 2',
    );
  });

  it('accepts every phase of the slow cycles of the metadata, but not a log or store that stays large', () => {
    for (let rate = 15; rate <= 150; rate += 3) {
      // A full segment is deleted about two minutes later.
      expect(
        growthOf('__cluster_metadata', (minute) => ((rate * (minute - 2)) % 1_024) + 2 * rate),
      ).to.deep.equal([]);
      expect(growthOf('snapshots', (minute) => (rate * minute) % 4_096)).to.deep.equal([]);
    }
    expect(growthOf('__cluster_metadata', (minute) => 23 * minute)).to.have.length(1);
    expect(growthOf('snapshots', (minute) => 200 * minute)).to.have.length(1);
  });

  it('accepts peaks, a single step at any time, and the warm-up of a restarted node', () => {
    expect(growthOf('timers', (minute) => 50 + (minute % 4 < 1 ? 9 * minute : 0))).to.deep.equal([]);
    for (let at = 1; at < 60; at++)
      expect(growthOf('timers', (minute) => (minute < at ? 50 : 99))).to.deep.equal([]);
    expect(
      growthOf(
        'heap',
        () => 50,
        (minute) => minute,
      ),
    ).to.deep.equal([]);
  });

  it('allows the RSS to rise by less than 2 % in the second hour, whatever it does within a round', () => {
    const growthBy = (perHour: number): string[] =>
      growthOf('rss', (minute) => (minute % 30 < 15 ? 400 : 350) + (perHour * minute) / 60, undefined, 2);
    expect(growthBy(6)).to.deep.equal([]);
    expect(growthBy(8).join()).to.include('in the last hour (+2.2 %)');
  });

  it('finds a rise of the RSS that begins in the last round', () => {
    const findings = growthOf('rss', (minute) => (minute < 100 ? 300 : 309), undefined, 2);
    expect(findings.join()).to.include('in the last hour (+3.0 %)');
  });

  it('accepts two hours in which a disk is empty once in each round', () => {
    expect(growthOf('__schedules', (minute) => (minute % 30 < 1 ? 0 : 50), undefined, 2)).to.deep.equal([]);
  });

  it('does not pass a figure that was not measured', () => {
    expect(growthOf('timers', () => 0)).to.deep.equal(['timers, node 1: was not measured']);
    expect(findGrowth([], 'node 1')).to.include.members([
      'bucket, KiB: was not measured',
      'timers, node 1: was not measured',
    ]);
  });
});
