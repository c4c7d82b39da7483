import { expect } from 'chai';
import { itRepeatedly } from '../../../../test/repeated.ts';
import { ModelCluster, type ModelOptions } from './model-cluster.ts';

/** Runs the model with `count` seeds and adds up the event counts. */
function runs(count: number, options: Omit<ModelOptions, 'seed'>): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (let seed = 1; seed <= count; seed++) {
    const cluster = new ModelCluster({ seed, ...options });
    cluster.run();
    for (const [what, times] of cluster.counts) counts.set(what, (counts.get(what) ?? 0) + times);
  }
  return counts;
}

describe('the replication model with the real controller (P1, P2, P7, P8, P9, P10)', () => {
  it('loses no acknowledged record through crashes and network faults @extended', () => {
    const counts = runs(1500, { flush: 'ack' });
    for (const what of ['elections', 'truncations', 'commits', 'crashes', 'deletions', 'proposals taken']) {
      expect(counts.get(what), what).to.be.greaterThan(1000);
    }
    for (const what of ['proposals of unknown outcome', 'proposals INVALID_UPDATE_VERSION']) {
      expect(counts.get(what), what).to.be.greaterThan(100);
    }
  });

  it('loses no acknowledged record while replicas are reassigned and min.insync.replicas changes @extended', () => {
    expect(runs(1500, { flush: 'ack', hasOperator: true, steps: 600 }).get('operations')).to.be.greaterThan(
      1000,
    );
  });

  itRepeatedly(
    'loses no acknowledged record without syncs if only one broker crashes at a time',
    1000,
    (count) => {
      runs(count, { flush: 'os' });
    },
  );

  itRepeatedly('converges even after unclean elections', 500, (count) => {
    runs(count, { flush: 'os', isUnclean: true });
  });
});
