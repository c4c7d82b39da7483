import { expect } from 'chai';
import { WorkScheduler } from '@tidemark/async';
import type { PeerConnection } from '@tidemark/net';
import { SimClock } from '@tidemark/simulation';
import { CallGate } from '../src/server/call-gate.ts';
import { HeldConnections } from '../src/server/held-connections.ts';
import { PROMPT_REFUSALS } from '../src/server/late-refusals.ts';

describe('the gate, for a connection with one call at a time', () => {
  let gate: CallGate;

  beforeEach(() => {
    const clock = new SimClock();
    const scheduling = { scheduler: new WorkScheduler(clock), isUrgent: () => false };
    gate = new CallGate(scheduling, [], new HeldConnections(clock, 100), clock);
  });

  const acceptedAfter = (acceptWaitMs: number): PeerConnection => ({
    remoteAddress: '192.0.2.1',
    certificate: undefined,
    acceptWaitMs,
  });

  /** Returns what happens to the call at once. */
  function arrive(connection: PeerConnection, timeoutMs: number): string {
    let outcome = 'nothing';
    gate.accept({
      path: '/any.Service/Method',
      headers: {},
      connection,
      session: undefined,
      timeoutMs,
      isClosed: false,
      refuse: () => (outcome = 'refused'),
      start: (_, waitedMs) => (outcome = `started after ${waitedMs} ms`),
    });
    return outcome;
  }

  it('counts the wait to be accepted against the first call only', () => {
    const connection = acceptedAfter(500);
    expect(arrive(connection, 1_000)).to.equal('started after 500 ms');
    expect(arrive(connection, 1_000)).to.equal('started after 0 ms');
    expect(arrive(acceptedAfter(60_000), Infinity)).to.equal('started after 60000 ms');
  });

  it('refuses each first call at once that has waited for over half of its timeout, and starts the next', () => {
    for (let at = 0; at < 2 * PROMPT_REFUSALS; at++) {
      const connection = acceptedAfter(501);
      expect(arrive(connection, 1_000)).to.equal('refused');
      expect(arrive(connection, 1_000)).to.equal('started after 0 ms');
    }
  });
});
