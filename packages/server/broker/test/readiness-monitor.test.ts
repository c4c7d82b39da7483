// Tests when a running node becomes not ready: without contact to the controller, without a quorum leader, or
// with outdated metadata.
import { expect } from 'chai';
import type { Clock } from '@tidemark/core';
import { HealthRegistry } from '@tidemark/grpc';
import type { CatchUpStep } from '@tidemark/node';
import { ReadinessMonitor, type ReadinessMonitorOptions } from '../src/listeners/readiness-monitor.ts';
import { Readiness } from '../src/listeners/readiness.ts';
import { testConfig } from './harness.ts';

class HandClock implements Clock {
  #nowMs = 0;
  #timers: { readonly atMs: number; readonly run: () => void }[] = [];

  wallMs = (): number => this.#nowMs;
  monotonicMs = (): number => this.#nowMs;

  setTimer(delayMs: number, run: () => void) {
    const timer = { atMs: this.#nowMs + delayMs, run };
    this.#timers.push(timer);
    return { cancel: () => (this.#timers = this.#timers.filter((each) => each !== timer)) };
  }

  get timers(): number {
    return this.#timers.length;
  }

  pass(ms: number): void {
    const end = this.#nowMs + ms;
    for (;;) {
      const [next] = this.#timers.filter(({ atMs }) => atMs <= end).sort((a, b) => a.atMs - b.atMs);
      if (next === undefined) break;
      this.#timers = this.#timers.filter((each) => each !== next);
      this.#nowMs = next.atMs;
      next.run();
    }
    this.#nowMs = end;
  }
}

describe('node readiness', () => {
  function watched() {
    const clock = new HandClock();
    const health = new HealthRegistry();
    health.set('', 'SERVING');
    const readiness = new Readiness(health);
    const state = { isIsolated: false, leader: {} as object | undefined, commitOffset: 5, appliedOffset: 5 };
    const catchUp = {
      pending: undefined as CatchUpStep | undefined,
      resets: 0,
      reset: () => catchUp.resets++,
    };
    const watch = new ReadinessMonitor({
      clock,
      config: testConfig('unused', { 'broker.session.timeout.ms': '9000' }),
      readiness,
      metadata: {
        get quorum() {
          return { leader: state.leader, commitOffset: state.commitOffset };
        },
        get appliedOffset() {
          return state.appliedOffset;
        },
      } as unknown as ReadinessMonitorOptions['metadata'],
      catchUp,
      lifecycle: state,
    });
    return { clock, health, readiness, state, catchUp, watch };
  }

  it('is lost while the controller is unreachable, and returns with the connection', () => {
    const { clock, health, readiness, state } = watched();
    clock.pass(2_000);
    expect(readiness.ready).to.equal(true);
    state.isIsolated = true;
    clock.pass(500);
    expect(Object.keys(readiness.reasons)).to.deep.equal(['registered']);
    expect(health.get('')).to.equal('NOT_SERVING');
    state.isIsolated = false;
    clock.pass(500);
    expect([readiness.ready, health.get('')]).to.deep.equal([true, 'SERVING']);
  });

  it('survives an election, but not a session timeout without a leader', () => {
    const { clock, readiness, state } = watched();
    state.leader = undefined;
    clock.pass(8_500);
    expect(readiness.ready).to.equal(true);
    clock.pass(1_000);
    expect(Object.keys(readiness.reasons)).to.deep.equal(['caught-up']);
    state.leader = {};
    clock.pass(500);
    expect(readiness.ready).to.equal(true);
  });

  it('is lost while the metadata is too far behind', () => {
    const { clock, readiness, state } = watched();
    state.commitOffset = 1_005;
    clock.pass(500);
    expect(readiness.ready).to.equal(true);
    state.commitOffset = 1_006;
    clock.pass(500);
    expect(readiness.reasons['caught-up']).to.contain('1001');
  });

  it('waits for the node to catch up, while the gRPC health service reports that it serves', () => {
    const { clock, health, readiness, state, catchUp } = watched();
    catchUp.pending = { what: 'vote', message: 'not yet' };
    clock.pass(500);
    expect([readiness.ready, readiness.reasons]).to.deep.equal([false, { vote: 'not yet' }]);
    expect([health.get(''), catchUp.resets]).to.deep.equal(['SERVING', 0]);
    state.isIsolated = true;
    clock.pass(500);
    expect(catchUp.resets).to.equal(1);
  });

  it('leaves no timer after close', () => {
    const { clock, watch } = watched();
    watch.close();
    expect(clock.timers).to.equal(0);
  });
});
