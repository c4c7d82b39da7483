import { expect } from 'chai';
import {
  configTable,
  describeProblems,
  int,
  resolveConfig,
  retryDelayMs,
  shareRetryPolicy,
  checkShareRetry,
  shareRetrySpecs,
} from '@tidemark/config';

const specs = { ...shareRetrySpecs, 'share.delivery.count.limit': int(5, { doc: '' }) };
const table = configTable({ title: 'group', specs, rules: [checkShareRetry] });

/** Shortens the names of the settings: `delays` is `share.retry.delays`. */
function resolve(settings: Record<string, string>) {
  const flags = Object.entries(settings).map(([name, value]) => [`share.retry.${name}`, value]);
  return resolveConfig(table, { flags: Object.fromEntries(flags) as Record<string, string> });
}

function delaysMs(settings: Record<string, string>, failures: readonly number[]): readonly number[] {
  const resolved = resolve(settings);
  if (!resolved.ok) throw new Error(describeProblems(resolved.problems));
  const policy = shareRetryPolicy(resolved.config);
  return failures.map((count) => retryDelayMs(policy, count));
}

describe('the retry delays of a share group', () => {
  it('are 0 by default', () => {
    expect(delaysMs({}, [1, 2, 5_000])).to.deep.equal([0, 0, 0]);
  });

  it('can be a list, whose last delay is repeated', () => {
    expect(delaysMs({ delays: '10s, 30s,1m' }, [1, 2, 3, 4, 100])).to.deep.equal([
      10_000, 30_000, 60_000, 60_000, 60_000,
    ]);
    expect(delaysMs({ delays: '0, 1.5s, 7d' }, [1, 2, 3])).to.deep.equal([0, 1_500, 604_800_000]);
  });

  it('can be those of RocketMQ', () => {
    const failures = Array.from({ length: 16 }, (_, index) => index + 1);
    const delays = delaysMs({ delays: 'RocketMQ' }, failures);
    expect(delays.map((delay) => delay / 1_000)).to.deep.equal([
      10, 30, 60, 120, 180, 240, 300, 360, 420, 480, 540, 600, 1_200, 1_800, 3_600, 7_200,
    ]);
  });

  it('can grow up to a maximum', () => {
    const settings = { 'backoff.ms': '1s', 'backoff.max.ms': '20s' };
    expect(delaysMs(settings, [1, 2, 5, 6, 5_000])).to.deep.equal([1_000, 2_000, 16_000, 20_000, 20_000]);
    expect(delaysMs({ 'backoff.ms': '1s' }, [1, 2, 13])).to.deep.equal([1_000, 2_000, 3_600_000]);
    expect(delaysMs({ 'backoff.ms': '5', 'backoff.max.ms': '5' }, [1, 9])).to.deep.equal([5, 5]);
  });

  const wrong: readonly (readonly [settings: Record<string, string>, reason: string])[] = [
    [{ delays: '10, 30' }, '"10", which is not a duration with a unit'],
    [{ delays: '10s 30s' }, 'Use durations separated by commas'],
    [{ delays: '10s,,30s' }, 'has ""'],
    [{ delays: '-10s' }, 'not a duration'],
    [{ delays: '10s, 8d' }, '8d, which is above the maximum of 7d'],
    [{ delays: '1s,'.repeat(100) + '1s' }, 'more than 100 delays'],
    [{ delays: 'kafka' }, 'or rocketmq'],
    [{ delays: '10s', 'backoff.ms': '5s' }, 'has no effect with share.retry.delays'],
    [{ 'backoff.ms': '2h' }, 'is above share.retry.backoff.max.ms (3600000)'],
    [{ 'backoff.ms': '-1' }, 'below the minimum of 0'],
    [{ 'backoff.max.ms': '8d' }, 'above the maximum of 604800000'],
  ];
  for (const [settings, reason] of wrong) {
    it(`are rejected: ${JSON.stringify(settings).slice(0, 60)}`, () => {
      const resolved = resolve(settings);
      expect(resolved.ok ? '' : describeProblems(resolved.problems)).to.contain(reason);
    });
  }
});
