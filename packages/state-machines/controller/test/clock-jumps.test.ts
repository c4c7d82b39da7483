// Which skipped time counts towards no deletion, given what the nodes have seen and stored.

import { expect } from 'chai';
import {
  followJumps,
  JUMP_DOUBT_MS,
  jumpInDoubt,
  skippedTime,
  type ClockJump,
  type JumpWitness,
} from '../src/index.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const START_MS = 1_000 * DAY_MS;

/** The times of witnesses are given as their distance from `START_MS`. */
const running = (aheadMs: number, jumps: readonly ClockJump[] = []): JumpWitness => ({
  time: { basis: 'majority', originMs: START_MS + aheadMs },
  history: { wallMs: START_MS + aheadMs, jumps },
});
const restarted = (aheadMs: number, jumps: readonly ClockJump[] = []): JumpWitness => ({
  ...running(aheadMs, jumps),
  time: undefined,
});
const NEW: JumpWitness = { time: undefined, history: undefined };
const JUMPED = followJumps([running(0)], START_MS + DAY_MS, 0);
const ACCEPTED = JUMPED.map((jump) => ({ ...jump, isAccepted: true }));

function doubtAt(aheadMs: number, ...witnesses: JumpWitness[]) {
  return jumpInDoubt(followJumps(witnesses, START_MS + aheadMs, 0), START_MS + aheadMs);
}
const forAnHour = (byMs: number) => ({ byMs, leftMs: JUMP_DOUBT_MS });

describe('a jump of the cluster time', () => {
  it('is a step ahead of more than 2 s', () => {
    expect([-DAY_MS, 2_000, 2_001].map((ms) => doubtAt(ms, running(0)))).to.deep.equal([
      undefined,
      undefined,
      forAnHour(2_001),
    ]);
  });

  it('is seen by a controller that has started after it', () => {
    expect(doubtAt(MINUTE_MS, NEW, running(0), running(0))).to.deep.equal(forAnHour(MINUTE_MS));
    expect(doubtAt(DAY_MS, NEW, running(DAY_MS, JUMPED))).to.deep.equal(forAnHour(DAY_MS));
  });

  it('is not what one suspended node sees', () => {
    expect(doubtAt(DAY_MS, running(0), running(DAY_MS), running(DAY_MS))).to.equal(undefined);
    expect(doubtAt(DAY_MS, running(DAY_MS), running(0), running(DAY_MS))).to.equal(undefined);
  });

  it('stays accepted although other nodes lag behind', () => {
    expect(doubtAt(DAY_MS, running(DAY_MS, ACCEPTED), running(0), running(0))).to.equal(undefined);
    expect(doubtAt(DAY_MS, running(DAY_MS, JUMPED), running(DAY_MS, ACCEPTED))).to.equal(undefined);
  });

  it('does not hide the next one when it is accepted', () => {
    expect(doubtAt(3 * DAY_MS, running(DAY_MS, ACCEPTED))).to.deep.equal(forAnHour(2 * DAY_MS));
  });

  it('shrinks with a step back', () => {
    expect(doubtAt(MINUTE_MS, running(DAY_MS, JUMPED))).to.deep.equal(forAnHour(MINUTE_MS));
    expect(doubtAt(0, running(DAY_MS, JUMPED))).to.equal(undefined);
  });

  for (const everyMs of [JUMP_DOUBT_MS, 10 * MINUTE_MS, 10_000]) {
    it(`delays its own time for one to two hours if the clock steps every ${everyMs} ms`, () => {
      let witness = running(0);
      for (let step = 1; step * everyMs <= 5 * JUMP_DOUBT_MS; step++) {
        const [originMs, nowMs] = [START_MS + step * DAY_MS, step * everyMs];
        const jumps = followJumps([witness], originMs, nowMs);
        witness = running(step * DAY_MS, jumps);
        const steps = skippedTime(jumps, originMs + nowMs, 0) / DAY_MS;
        const perHour = JUMP_DOUBT_MS / everyMs;
        if (steps < Math.min(step, perHour) || steps > 2 * perHour || jumps.length > 32)
          expect.fail(`${jumps.length} jumps leave out ${steps} of ${step} steps`);
      }
    });
  }
});

describe('a start of all nodes', () => {
  it('takes a stop of up to an hour as real, and a longer one as a jump', () => {
    expect(doubtAt(DAY_MS, NEW)).to.equal(undefined);
    expect(doubtAt(60 * MINUTE_MS, restarted(0))).to.equal(undefined);
    expect(doubtAt(61 * MINUTE_MS, NEW, restarted(0))).to.deep.equal(forAnHour(61 * MINUTE_MS));
  });

  it('continues the hour of a jump', () => {
    expect(doubtAt(DAY_MS + MINUTE_MS, restarted(0), restarted(DAY_MS, JUMPED))).to.deep.equal({
      byMs: DAY_MS,
      leftMs: JUMP_DOUBT_MS - MINUTE_MS,
    });
  });

  it('ends it if the clocks were corrected meanwhile', () => {
    expect(doubtAt(MINUTE_MS, restarted(DAY_MS, JUMPED))).to.equal(undefined);
  });

  it('ignores a node that was stopped for longer than the others', () => {
    expect(doubtAt(DAY_MS, restarted(0), restarted(DAY_MS))).to.equal(undefined);
    expect(doubtAt(DAY_MS, restarted(0), running(DAY_MS))).to.equal(undefined);
  });

  it('uses a stored jump if only nodes of 0.1.0 have kept running', () => {
    const old = { ...running(DAY_MS), history: undefined };
    expect(doubtAt(DAY_MS, restarted(DAY_MS, JUMPED), old)).to.deep.equal(forAnHour(DAY_MS));
  });
});
