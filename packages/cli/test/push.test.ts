// The rules of `tidemark queue push` that depend on time: Retry-After, and the pauses during an outage.
import { expect } from 'chai';
import { CircuitBreaker, verdictOn } from '@tidemark/cli';
import { SimClock } from '@tidemark/simulation';

describe('the verdict on a response to a push', () => {
  const NOW_MS = Date.parse('2026-11-06T08:00:00Z');
  const settings = {
    url: new URL('http://shop'),
    keys: [],
    headers: {},
    ca: undefined,
    postTimeoutMs: 1,
    maxPauseMs: 1,
  };
  const verdict = (status: number, headers: Record<string, string> = {}) =>
    verdictOn(
      { type: 'response', status, headers, body: Buffer.alloc(0), bodyProblem: undefined },
      settings,
      NOW_MS,
    );

  it('takes the delay from Retry-After in all its forms, within bounds', () => {
    const delays = {
      '120': 120_000,
      '1.5': 1_500,
      '0': 1_000,
      '99999999999999999999': 3_600_000,
      'Fri, 06 Nov 2026 08:02:00 GMT': 120_000,
      'Friday, 06-Nov-26 08:02:00 GMT': 120_000,
      'Fri Nov  6 08:02:00 2026': 120_000,
      'Fri, 06 Nov 2020 08:00:00 GMT': 1_000,
      '-5': 10_000,
      soon: 10_000,
      '': 10_000,
    };
    for (const [value, delayMs] of Object.entries(delays))
      expect(verdict(429, { 'retry-after': value }), value).to.include({ type: 'postponed', delayMs });
    const skewed = { 'retry-after': 'Fri, 06 Nov 2026 07:01:00 GMT', date: 'Fri, 06 Nov 2026 07:00:00 GMT' };
    expect(verdict(503, skewed)).to.include({ type: 'failed', delayMs: 60_000 });
    expect(verdict(503)).to.include({ type: 'failed', delayMs: undefined });
  });

  it('tells a refused job from a failing receiver', () => {
    for (const status of [200, 400, 409, 413, 422])
      expect(verdict(status).health, `${status}`).to.equal('working');
    for (const status of [301, 401, 404, 429, 500, 503])
      expect(verdict(status).health, `${status}`).to.equal('failing');
  });
});

describe('the circuit breaker of a push', () => {
  let clock: SimClock;
  let breaker: CircuitBreaker;
  beforeEach(() => {
    clock = new SimClock();
    breaker = new CircuitBreaker(clock, 10_000, () => undefined);
  });

  it('opens after five different jobs have failed in a row', () => {
    for (const id of 'aaaaaabcd') breaker.report('post', id, 'failing');
    breaker.report('post', 'e', 'working');
    for (const id of 'fghi') breaker.report('post', id, 'failing');
    expect(breaker.admit(1)).to.equal('post');
    breaker.report('post', 'j', 'failing');
    expect(breaker.admit(1)).to.equal('wait');
  });

  it('admits one probe after each pause, and all jobs after a success', async () => {
    breaker.report('post', 'a', 'unreachable');
    for (const pauseMs of [500, 1_000, 2_000, 4_000, 8_000, 10_000, 10_000]) {
      await clock.advance(pauseMs - 1);
      expect(breaker.admit(1)).to.equal('wait');
      await clock.advance(1);
      expect([breaker.admit(1), breaker.admit(1)]).to.deep.equal(['probe', 'wait']);
      breaker.report('probe', 'a', 'failing');
    }
    const changed = breaker.changed(Infinity, new AbortController().signal);
    breaker.report('post', 'b', 'working');
    await changed;
    expect([breaker.admit(1), breaker.admit(5)]).to.deep.equal(['post', 'post']);
  });

  it('probes with a retry only if no new job has been waiting', async () => {
    breaker.report('post', 'a', 'unreachable');
    expect([breaker.admit(2), breaker.admit(1)]).to.deep.equal(['yield', 'wait']);
    await clock.advance(500);
    expect(breaker.admit(2)).to.equal('yield');
    await clock.advance(10_000);
    expect(breaker.admit(2)).to.equal('probe');
  });
});
