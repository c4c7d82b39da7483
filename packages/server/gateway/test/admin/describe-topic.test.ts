import { expect } from 'chai';
import type { Admin, TopicDescription } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { describePartitions } from '../../src/admin/describe-topic.ts';

const TIMEOUT_MS = 5_000;

describe('the offsets of a wide topic', () => {
  it('have one deadline, although a slow leader answers each lookup in time', async () => {
    const lookupMs = 2_000;
    let nowMs = 0;
    const listOffsets = async (targets: readonly unknown[], { timeoutMs = TIMEOUT_MS } = {}) => {
      const endMs = nowMs + Math.min(lookupMs, timeoutMs);
      // The lookups of the starts and of the ends run side by side.
      await Promise.resolve();
      nowMs = endMs;
      if (timeoutMs < lookupMs) throw new TidemarkError('REQUEST_TIMED_OUT', 'the leader is slow');
      return targets.map(() => ({ offset: 0 }));
    };
    const partitions = Array.from({ length: 2_000 }, (_, partition) => ({
      partition,
      leaderId: 1,
      replicas: [1],
      inSyncReplicas: [1],
    }));
    const described = await describePartitions(
      { topics: { listOffsets } } as unknown as Admin,
      { name: 'wide', partitions } as unknown as TopicDescription,
      { monotonicMs: () => nowMs },
      TIMEOUT_MS,
    );
    expect(nowMs).to.equal(TIMEOUT_MS);
    expect(described.at(-1)!.error?.message).to.include('the leader is slow');
  });
});
