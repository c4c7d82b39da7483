// Commits during a rebalance: how long a member waits for the next generation, which it may not belong to.
import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import { CoordinatorCalls } from '../../src/group/coordinator-calls.ts';
import { OffsetCommits } from '../../src/group/offset-commits.ts';
import type { GroupSettings } from '../../src/settings/consumer-settings.ts';
import { TestClock } from '../fakes/test-clock.ts';
import { rejection } from '../fixture.ts';

const settings = {
  groupId: 'billing',
  instanceId: undefined,
  apiTimeoutMs: 60_000,
  retryBackoff: { firstMs: 100, maxMs: 1_000 },
} as GroupSettings;

/** A group that waits for its leader's assignment, so that the coordinator returns REBALANCE_IN_PROGRESS. */
function betweenGenerations(isClosing: boolean): {
  readonly clock: TestClock;
  readonly commits: OffsetCommits;
} {
  const clock = new TestClock();
  const error = { code: 27, name: 'REBALANCE_IN_PROGRESS', message: 'join again', retriable: false };
  const unary = (_address: string, { path }: { readonly path: string }): Promise<never> => {
    const coordinator = { groupId: 'billing', error: null, nodeId: 1, host: 'broker', port: 9290 };
    const response = path.endsWith('FindCoordinator')
      ? { coordinators: [coordinator] }
      : { results: [], error };
    return Promise.resolve(response as never);
  };
  const calls = new CoordinatorCalls({
    groupId: 'billing',
    transport: { avoid: () => undefined, anyAddress: () => 'broker:9290', unary },
    clock,
    random: () => 0.5,
    requestTimeoutMs: 30_000,
    retryBackoff: settings.retryBackoff,
  });
  const identity = { memberId: 'one', generation: 5 };
  const committer = {
    identity,
    isClosing,
    isMember: true,
    isInRound: false,
    ownershipEpoch: () => settings,
    topicId: () => '',
    onRejected: () => undefined,
  };
  const onCommitted = (): void => undefined;
  return {
    clock,
    commits: new OffsetCommits({ settings, clock, random: () => 0.5, calls, committer, onCommitted }),
  };
}

describe('a commit during a rebalance', () => {
  const offsets = [{ topic: 'orders', partition: 0, offset: 7 }];

  for (const [who, isClosing, mostMs] of [
    ['waits for up to its timeout', false, 60_000],
    ['waits for at most 1 s if the member is closing, because the leader may be closing, too', true, 1_000],
  ] as const) {
    it(who, async () => {
      const { clock, commits } = betweenGenerations(isClosing);
      const beganMs = clock.monotonicMs();
      const error = await rejection(commits.commit(offsets, { timeoutMs: 60_000 }));
      expect(error).to.be.instanceOf(TidemarkError).with.property('error', 'REBALANCE_IN_PROGRESS');
      expect(clock.monotonicMs() - beganMs).to.be.within(mostMs * 0.3, mostMs);
    });
  }
});

describe('a pending commit of a member that loses its partitions', () => {
  const at = { topic: 'orders', partition: 0 };

  /** A coordinator that responds on the test's command. */
  function slow() {
    const clock = new TestClock();
    const requested: {
      readonly generationId: number;
      readonly offset: number;
      readonly fail: () => void;
      readonly succeed: () => void;
    }[] = [];
    const unary = (
      _address: string,
      { path }: { readonly path: string },
      request: unknown,
    ): Promise<never> => {
      const coordinator = { groupId: 'billing', error: null, nodeId: 1, host: 'broker', port: 9290 };
      if (path.endsWith('FindCoordinator')) return Promise.resolve({ coordinators: [coordinator] } as never);
      const { generationId, offsets } = request as {
        readonly generationId: number;
        readonly offsets: readonly { readonly offset: number }[];
      };
      return new Promise((resolve, reject) => {
        const fail = (): void => reject(new TidemarkError('NETWORK_EXCEPTION', 'no answer'));
        const succeed = (): void => resolve({ error: null, results: [{ error: null }] } as never);
        const { offset } = offsets[0]!;
        // The second coordinator responds at once.
        if (requested.push({ generationId, offset, fail, succeed }) > 1) succeed();
      });
    };
    const calls = new CoordinatorCalls({
      groupId: 'billing',
      transport: { avoid: () => undefined, anyAddress: () => 'broker:9290', unary },
      clock,
      random: () => 0.5,
      requestTimeoutMs: 30_000,
      retryBackoff: settings.retryBackoff,
    });
    const committer = {
      isClosing: false,
      isMember: true,
      isInRound: false,
      identity: { memberId: 'one', generation: 5 },
      owned: {} as object | undefined,
      ownershipEpoch: (): object | undefined => committer.owned,
      topicId: () => '',
      onRejected: () => undefined,
    };
    const onCommitted = (): void => undefined;
    const commits = new OffsetCommits({ settings, clock, random: () => 0.5, calls, committer, onCommitted });
    return { requested, committer, commits };
  }

  it('is not retried after the partition was reassigned to the member, because others may have committed', async () => {
    const { requested, committer, commits } = slow();
    const failed = rejection(commits.commit([{ ...at, offset: 100 }]));
    while (requested.length === 0) await Promise.resolve();
    // The member's session expired, another member read up to offset 500, and this member has now rejoined
    // and owns the partition again.
    committer.identity = { memberId: 'two', generation: 7 };
    committer.owned = {};
    requested[0]!.fail();
    expect(await failed)
      .to.be.instanceOf(TidemarkError)
      .with.property('error', 'ILLEGAL_GENERATION');
    expect(requested.map(({ generationId, offset }) => [generationId, offset])).to.deep.equal([[5, 100]]);
  });

  it('is not remembered as the last commit after the partition was reassigned to the member', async () => {
    const { requested, committer, commits } = slow();
    const done = commits.commit([{ ...at, offset: 100 }]);
    while (requested.length === 0) await Promise.resolve();
    commits.forget(at);
    committer.owned = {};
    requested[0]!.succeed();
    await done;
    // Otherwise, an automatic commit of the same offset would be skipped.
    expect(commits.last(at)).to.equal(undefined);
  });

  it('is retried in the next generation if the member kept the partition', async () => {
    const { requested, committer, commits } = slow();
    const done = commits.commit([{ ...at, offset: 100 }]);
    while (requested.length === 0) await Promise.resolve();
    committer.identity = { memberId: 'one', generation: 6 };
    requested[0]!.fail();
    await done;
    expect(requested.map(({ generationId, offset }) => [generationId, offset])).to.deep.equal([
      [5, 100],
      [6, 100],
    ]);
  });
});
