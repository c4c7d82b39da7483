// Which handlers of a client run together, in the order of events.
import { expect } from 'chai';
import type { Clock } from '@tidemark/core';
import { SuspectGate } from '../../src/connect/suspect-gate.ts';

describe('the gate for suspects', () => {
  const { signal } = new AbortController();
  const [first, second, third] = [{}, {}, {}];
  let expire: () => void;
  let gate: SuspectGate;

  beforeEach(() => {
    const setTimer: Clock['setTimer'] = (_, callback) => ((expire = callback), { cancel: () => undefined });
    gate = new SuspectGate({ setTimer, monotonicMs: () => 0, wallMs: () => 0 });
  });

  it('lets a waiting record run between two suspects', async () => {
    expect(await gate.enterAlone(first, signal)).to.equal(true);
    expect(gate.tryEnter(second)).to.equal(false);
    const [suspect, ordinary] = [gate.enterAlone(third, signal), gate.enter(second, 1_000, signal)];
    gate.leave(first);
    expect(await Promise.race([suspect.then(() => 'suspect'), ordinary])).to.equal(true);
    gate.leave(second);
    expect(await suspect).to.equal(true);
  });

  it('makes only one suspect wait for a slow handler', async () => {
    gate.tryEnter(first);
    const waiting = gate.enterAlone(second, signal);
    expire();
    expect([await waiting, gate.tryEnter(third)]).to.deep.equal([false, true]);
    for (const turn of [second, third]) gate.leave(turn);
    expect(await gate.enterAlone(second, signal)).to.equal(false);
    for (const turn of [first, second]) gate.leave(turn);
    expect(await gate.enterAlone(second, signal)).to.equal(true);
  });
});
