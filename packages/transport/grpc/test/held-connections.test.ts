// A node with a fixed time for each call and each refusal, and clients that call it at fixed rates.

import { expect } from 'chai';
import { SimClock } from '@tidemark/simulation';
import { BACKLOG_MS, HeldConnections, HOLD_MS } from '../src/server/held-connections.ts';

const TURN_MS = 50;
const DEADLINE_MS = 2_000;
const CALL_MS = 0.5;
const REFUSAL_MS = CALL_MS / 4;
/** The calls that the node can start in a turn without refusals. */
const CAPACITY = TURN_MS / CALL_MS;

class Session {
  readonly destroyed = false;
  maxStreams = 1_000;
  openTurns = 0;
  holdCount = 0;
  /** The calls that wait in the client. */
  waiting = 0;

  settings({ maxConcurrentStreams }: { readonly maxConcurrentStreams: number }): void {
    this.maxStreams = maxConcurrentStreams;
    if (maxConcurrentStreams === 0) this.holdCount += 1;
  }
}

describe('connections whose calls are refused', () => {
  let clock: SimClock;
  let held: HeldConnections;

  beforeEach(() => {
    clock = new SimClock();
    held = new HeldConnections(clock, 1_000);
  });

  const sessions = (length: number): Session[] => Array.from({ length }, () => new Session());
  const open = (all: readonly Session[]): Session[] => all.filter(({ maxStreams }) => maxStreams > 0);
  const everHeld = (all: readonly Session[]): Session[] => all.filter(({ holdCount }) => holdCount > 0);

  interface Load {
    /** The calls of all connections, as a multiple of `CAPACITY`. */
    readonly factor: number;
    /** This connection makes only one call in each turn. */
    readonly light?: Session;
    /** The time of each call and refusal is multiplied by this. */
    readonly slowness?: number;
    /** The node starts at most this many calls in a turn, for example because of its disk. */
    readonly maxCalls?: number;
  }

  /** Returns the calls that the node has started, as a part of `CAPACITY`. */
  async function run(durationMs: number, all: readonly Session[], load: Load): Promise<number> {
    const { factor, light, slowness = 1, maxCalls = Infinity } = load;
    const [callMs, refusalMs] = [slowness * CALL_MS, slowness * REFUSAL_MS];
    let startedCount = 0;
    for (let ms = 0; ms < durationMs; ms += TURN_MS) {
      for (const session of all) {
        const calls = session === light ? 1 : (factor * CAPACITY) / all.length;
        session.waiting = Math.min(session.waiting + calls, (calls * DEADLINE_MS) / TURN_MS + 1);
      }
      const arrivals = open(all).flatMap((session) => {
        const length = Math.floor(session.waiting);
        session.waiting -= length;
        session.openTurns += 1;
        return Array.from({ length }, (_, at) => ({ session, at }));
      });
      let affordable = Math.min(maxCalls, (TURN_MS - arrivals.length * refusalMs) / (callMs - refusalMs));
      // The connections take turns, as in the scheduler.
      for (const { session } of arrivals.sort((one, other) => one.at - other.at)) {
        held.onArrived(session, false);
        if (affordable < 1 || held.sendsBacklog(session)) held.onRefused(session, refusalMs, false);
        else {
          held.onStarted(0);
          affordable -= 1;
          startedCount += 1;
        }
      }
      await clock.advance(TURN_MS);
    }
    return (startedCount * TURN_MS) / durationMs / CAPACITY;
  }

  it('stay open while the refusals are affordable, and after one long turn', async () => {
    const all = sessions(10);
    await run(1_000, all, { factor: 1.3 });
    await run(TURN_MS, all, { factor: 10 });
    await run(1_000, all, { factor: 1 });
    expect(everHeld(all)).to.deep.equal([]);
  });

  it('leave the node enough calls after a pause at exactly its capacity', async () => {
    const all = sessions(50);
    await run(1_000, all, { factor: 1, maxCalls: 0 });
    await run(1_000, all, { factor: 1, maxCalls: 0, slowness: 2 });
    expect(everHeld(all)).not.to.deep.equal([]);
    expect(await run(5_000, all, { factor: 1 })).to.be.above(0.8);
  });

  for (const [factor, minShare] of [
    [1.5, 0.8],
    [2, 0.8],
    [5, 0.6],
  ] as const) {
    it(`let ${minShare} of the capacity succeed at ${factor} times the capacity`, async () => {
      expect(await run(2 * HOLD_MS, sessions(50), { factor })).to.be.above(minShare);
    });
  }

  it('are held in turns, except for a light one', async () => {
    const all = sessions(21);
    const [light, ...heavy] = all as [Session, ...Session[]];
    const durationMs = 6 * HOLD_MS;
    await run(durationMs, all, { factor: 4, light });
    const openParts = heavy.map(({ openTurns }) => (openTurns * TURN_MS) / durationMs);
    expect(Math.min(...openParts)).to.be.above(0.1);
    expect(Math.max(...openParts)).to.be.below(0.6);
    expect(light.holdCount).to.equal(0);
  });

  it('are held after fewer refusals on a node that lacks CPU time', async () => {
    const all = sessions(20);
    await run(2_000, all, { factor: 1, slowness: 2 });
    expect(everHeld(all)).not.to.deep.equal([]);
  });

  it('stay open if a few refusals are slow', async () => {
    const all = sessions(10);
    await run(2_000, all, { factor: 0.1, slowness: 50 });
    expect(everHeld(all)).to.deep.equal([]);
  });

  it('stay open if the process pauses during one refusal', async () => {
    const all = sessions(10);
    await run(2_000, all, { factor: 1.3 });
    held.onRefused(all[0]!, 1_000, false);
    await run(2_000, all, { factor: 1.3 });
    expect(everHeld(all)).to.deep.equal([]);
  });

  it('are released one after the other, soon after the clients have stopped', async () => {
    const all = sessions(20);
    await run(2_000, all, { factor: 30 });
    expect(open(all)).to.have.length(1);
    while (open(all).length < 3) await clock.advance(10);
    expect(open(all).filter((each) => held.sendsBacklog(each))).to.have.length(2);
    await clock.advance(400 + BACKLOG_MS);
    expect(all.some((each) => held.sendsBacklog(each))).to.equal(false);
    expect(open(all)).to.have.length(20);
  });

  it('are released although their backlogs and a few other calls are refused', async () => {
    const all = sessions(50);
    await run(3_000, all, { factor: 5 });
    await run(2_500, all, { factor: 0.5, maxCalls: 0.45 * CAPACITY });
    expect(open(all)).to.have.length(50);
  });

  it('stay held while calls wait for long, even between two waves of refusals', async () => {
    const all = sessions(20);
    await run(2_000, all, { factor: 5 });
    const { length } = open(all);
    for (let turn = 0; turn < 20; turn++) {
      held.onStarted(DEADLINE_MS / 4);
      await clock.advance(TURN_MS);
    }
    expect(open(all).length).to.be.at.most(length);
  });

  it('stay open for their urgent calls, unless those are refused too', async () => {
    const all = sessions(20);
    const [member, flooding] = all as [Session, Session];
    held.onArrived(member, true);
    held.onArrived(flooding, true);
    held.onRefused(flooding, REFUSAL_MS, true);
    await run(1_000, all, { factor: 10 });
    expect([member.holdCount, flooding.holdCount]).to.deep.equal([0, 1]);
  });

  it('are held if there are two, but never if there is only one', async () => {
    const [one, two] = [sessions(1), sessions(2)];
    await run(1_000, one, { factor: 5 });
    await run(1_000, two, { factor: 5 });
    expect([everHeld(one).length, everHeld(two).length]).to.deep.equal([0, 1]);
  });
});
