// A consumer with manually assigned partitions reports them to the coordinator.
import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import type { CoordinatorCalls } from '../../src/group/coordinator-calls.ts';
import { OffsetRefresh } from '../../src/group/offset-refresh.ts';
import { quiet, TestClock } from '../fakes/test-clock.ts';

describe('offset refresh of a consumer with manually assigned partitions', () => {
  it('reports a persistent failure once, and again after a recovery', async () => {
    const clock = new TestClock(0);
    const old = new TidemarkError('INVALID_REQUEST', 'unknown method RefreshOffsets');
    const outcomes = [old, old, undefined, old];
    const reported: unknown[] = [];
    const call = (): Promise<unknown> => {
      const outcome = outcomes.shift();
      if (outcome !== undefined) return Promise.reject(outcome);
      return Promise.resolve({ error: null, results: [{ error: null }], refreshAfterMs: 15_000 });
    };
    const refresh = new OffsetRefresh({
      groupId: 'billing',
      clock,
      calls: { call } as unknown as CoordinatorCalls,
      partitions: () => [{ topic: 'orders', partition: 0, topicId: 'a' }],
      onError: (error) => reported.push(error),
    });
    refresh.start();
    const seen: number[] = [];
    while (outcomes.length > 0) {
      clock.advance(15_000);
      await quiet();
      seen.push(reported.length);
    }
    refresh.stop();
    expect(seen).to.deep.equal([1, 1, 1, 2]);
  });
});
