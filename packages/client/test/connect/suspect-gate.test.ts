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
    expect(await gate.enterAlone(first, false, signal)).to.equal('alone');
    expect(gate.tryEnter(second)).to.equal(false);
    const [suspect, ordinary] = [gate.enterAlone(third, false, signal), gate.enter(second, 1_000, signal)];
    gate.leave(first);
    expect(await Promise.race([suspect.then(() => 'suspect'), ordinary])).to.equal(true);
    gate.leave(second);
    expect(await suspect).to.equal('alone');
  });

  it('makes only one suspect wait for a slow handler', async () => {
    gate.tryEnter(first);
    const waiting = gate.enterAlone(second, false, signal);
    expire();
    expect([await waiting, gate.tryEnter(third)]).to.deep.equal(['shared', true]);
    for (const turn of [second, third]) gate.leave(turn);
    expect(await gate.enterAlone(second, false, signal)).to.equal('shared');
    for (const turn of [first, second]) gate.leave(turn);
    expect(await gate.enterAlone(second, false, signal)).to.equal('alone');
  });

  it('lets others run beside a slow suspect', async () => {
    await gate.enterAlone(first, false, signal);
    expire();
    expect([gate.tryEnter(second), await gate.enterAlone(third, false, signal)]).to.deep.equal([
      true,
      'shared',
    ]);
  });

  it('keeps the last attempt of a slow suspect alone', async () => {
    await gate.enterAlone(first, true, signal);
    const waiting = gate.enterAlone(second, false, signal);
    expire();
    expect([await waiting, gate.tryEnter(third)]).to.deep.equal(['later', false]);
  });
});
