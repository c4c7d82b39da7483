import { expect } from 'chai';
import {
  backoffMs,
  retry,
  retryOnThrow,
  RetryTimer,
  RetryTimers,
  retryUntilDone,
  Sleeper,
  sleeperUntil,
  type RetryPolicy,
} from '@tidemark/async';
import { failure, isFailure, type Failure } from '@tidemark/core';
import { ManualClock, settled } from './manual-clock.ts';

const RANGE = { firstMs: 10, maxMs: 40 };

describe('a backoff', () => {
  it('doubles up to its maximum', () => {
    expect([1, 2, 3, 4].map((failures) => backoffMs(RANGE, failures))).to.deep.equal([10, 20, 40, 40]);
  });

  it('varies by up to 20 % with jitter', () => {
    expect(backoffMs(RANGE, 1, () => 0)).to.equal(8);
    expect(backoffMs(RANGE, 1, () => 0.999)).to.be.closeTo(12, 0.01);
  });
});

for (const style of ['retry', 'retryOnThrow'] as const) {
  /** Starts an operation that fails `failures` times. `result` is 'done' or the text of the final error. */
  const start = async (rules: Partial<RetryPolicy<unknown>>, failures = Infinity) => {
    const clock = new ManualClock();
    const sleeper = new Sleeper(clock);
    const controller = new AbortController();
    const policy = { ...RANGE, ...rules, signal: controller.signal };
    const attemptsMs: number[] = [];
    const attempt = (): Promise<string | Failure> => {
      const count = attemptsMs.push(clock.monotonicMs());
      return Promise.resolve(count > failures ? 'done' : failure('NETWORK_EXCEPTION', `error ${count}`));
    };
    const throwing = async (): Promise<string> => {
      const outcome = await attempt();
      if (isFailure(outcome)) throw new Error(outcome.message);
      return outcome;
    };
    const result =
      style === 'retry'
        ? retry(sleeper, policy, attempt).then((outcome) => (isFailure(outcome) ? outcome.message : outcome))
        : retryOnThrow(clock, policy, throwing).catch((error: unknown) => (error as Error).message);
    expect(attemptsMs, 'the first attempt starts synchronously').to.deep.equal([0]);
    await settled();
    const cancel = (): void => {
      sleeper.close();
      controller.abort(new Error('cancelled'));
    };
    return { clock, attemptsMs, result, cancel };
  };

  describe(style, () => {
    for (const [behavior, rules, expectedMs, expected] of [
      ['backs off until an attempt succeeds', {}, [0, 10, 30, 70, 110], 'done'],
      ['applies jitter', { random: () => 0 }, [0, 8, 24, 56, 88], 'done'],
      ['stops at an error that is not retriable', { isRetriable: () => false }, [0], 'error 1'],
      ['stops at the first error after the timeout', { timeoutMs: 30 }, [0, 10, 30], 'error 3'],
      ['does not back off until the deadline', { deadlineMs: 30 }, [0, 10], 'error 2'],
      ['takes the deadline from a function', { deadlineMs: () => 30 }, [0, 10], 'error 2'],
    ] as const) {
      it(behavior, async () => {
        const { clock, attemptsMs, result } = await start(rules, 4);
        await clock.advance(expectedMs.at(-1)!);
        expect(await result).to.equal(expected);
        expect(attemptsMs).to.deep.equal(expectedMs);
      });
    }

    it('reports retried errors, as persistent once the backoff is at its maximum', async () => {
      const events: string[] = [];
      const { clock } = await start({
        deadlineMs: 100,
        onRetry: () => events.push('retry'),
        onPersistentError: () => events.push('persistent'),
      });
      await clock.advance(100);
      expect(events).to.deep.equal(['retry', 'retry', 'retry', 'persistent']);
    });

    it('ends at once when it is cancelled, and leaves no timer', async () => {
      const { clock, attemptsMs, result, cancel } = await start({});
      cancel();
      expect(await result).to.equal(style === 'retry' ? 'error 1' : 'cancelled');
      expect(attemptsMs).to.deep.equal([0]);
      expect(clock.timerCount).to.equal(0);
    });
  });
}

describe('retryUntilDone', () => {
  it('backs off until an attempt has a result, and tells attempts when the failure is persistent', async () => {
    const clock = new ManualClock();
    const attempts: string[] = [];
    const result = retryUntilDone(new Sleeper(clock), RANGE, (isPersistent) => {
      attempts.push(`${clock.monotonicMs()} ${isPersistent}`);
      return Promise.resolve(attempts.length < 4 ? false : 0);
    });
    await settled();
    await clock.advance(1_000);
    expect(attempts).to.deep.equal(['0 false', '10 false', '30 true', '70 true']);
    expect(await result).to.equal(0);
  });

  it('starts no attempt once the sleeper is closed', async () => {
    const sleeper = new Sleeper(new ManualClock());
    let attempts = 0;
    const run = () => retryUntilDone(sleeper, RANGE, () => Promise.resolve(++attempts > 1));
    const waiting = run();
    await settled();
    sleeper.close();
    expect([await waiting, await run(), attempts]).to.deep.equal([false, false, 1]);
  });

  it('ends without an error when the signal of its sleeper aborts', async () => {
    const [clock, stop] = [new ManualClock(), new AbortController()];
    const result = retryUntilDone(sleeperUntil(clock, stop.signal), RANGE, () => Promise.resolve(false));
    await settled();
    stop.abort();
    expect([await result, clock.timerCount]).to.deep.equal([false, 0]);
  });
});

describe('a retry timer', () => {
  const start = (resetAfterMs = Infinity) => {
    const clock = new ManualClock();
    const dueMs: number[] = [];
    const timer = new RetryTimer(clock, { ...RANGE, resetAfterMs }, () => dueMs.push(clock.monotonicMs()));
    const fail = async (hintMs?: number): Promise<void> => {
      timer.backOff(hintMs);
      await clock.advance(100);
    };
    return { clock, dueMs, timer, fail };
  };

  it('counts failures during a backoff as one, starts over after a reset, and follows a hint', async () => {
    const { dueMs, timer, fail } = start();
    timer.backOff();
    await fail();
    await fail();
    timer.reset();
    await fail();
    await fail(77);
    expect(dueMs).to.deep.equal([10, 120, 210, 377]);
  });

  it('starts over after a time without failures', async () => {
    const { clock, dueMs, fail } = start(95);
    await fail();
    await fail();
    await clock.advance(100);
    await fail();
    expect(dueMs).to.deep.equal([10, 120, 310]);
  });

  it('keeps its failures when it is cancelled, and stays silent once it is closed', async () => {
    const { dueMs, timer, fail } = start();
    timer.backOff();
    timer.cancel();
    await fail();
    timer.backOff();
    timer.close();
    await fail();
    expect(dueMs).to.deep.equal([20]);
  });

  it('sets no timer for an owner that polls', async () => {
    const clock = new ManualClock();
    const timer = new RetryTimer(clock, RANGE);
    timer.backOff();
    await clock.advance(9);
    expect([timer.isWaiting, timer.remainingMs, clock.timerCount]).to.deep.equal([true, 1, 0]);
    await clock.advance(1);
    expect(timer.isWaiting).to.equal(false);
  });

  it('backs off for each key separately', async () => {
    const clock = new ManualClock();
    const timers = new RetryTimers<number>(clock, RANGE, () => undefined);
    for (const key of [1, 2]) timers.backOff(key);
    await clock.advance(10);
    timers.reset(2);
    for (const key of [1, 2]) timers.backOff(key);
    await clock.advance(10);
    expect([1, 2, 3].map((key) => timers.isWaiting(key))).to.deep.equal([true, false, false]);
    timers.close();
    timers.backOff(3);
    expect(clock.timerCount).to.equal(0);
  });
});
