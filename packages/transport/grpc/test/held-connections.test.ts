import { expect } from 'chai';
import { SimClock } from '@tidemark/simulation';
import {
  BACKLOG_MS,
  BURST_MS,
  HeldConnections,
  HOLD_MS,
  REFUSAL_MS_PER_TURN,
} from '../src/server/held-connections.ts';

const TURN_MS = 50;
const REFUSALS_PER_TURN = 200;
const REFUSAL_MS = REFUSAL_MS_PER_TURN / REFUSALS_PER_TURN;
const BURST_REFUSALS = BURST_MS / REFUSAL_MS;

class Session {
  readonly destroyed = false;
  maxStreams = 1_000;
  openTurns = 0;

  settings({ maxConcurrentStreams }: { readonly maxConcurrentStreams: number }): void {
    this.maxStreams = maxConcurrentStreams;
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

  async function turns(
    count: number,
    all: readonly Session[],
    refusals: (session: Session) => number,
    eachMs = REFUSAL_MS,
  ) {
    for (let turn = 0; turn < count; turn++) {
      for (const session of open(all)) {
        session.openTurns += 1;
        for (let at = 0; at < refusals(session); at++) held.onRefused(session, eachMs);
      }
      await clock.advance(TURN_MS);
    }
  }

  it('stay open while the refusals are affordable, and after one long turn', async () => {
    const all = sessions(10);
    await turns(20, all, () => REFUSALS_PER_TURN / 10);
    await turns(1, all, () => BURST_REFUSALS / 10);
    await turns(20, all, () => REFUSALS_PER_TURN / 20);
    expect(all.map(({ openTurns }) => openTurns)).to.deep.equal(all.map(() => 41));
  });

  it('are held in turns until the refusals are affordable, except for a light one', async () => {
    const [light, ...heavy] = sessions(21) as [Session, ...Session[]];
    const refusals = (session: Session): number => (session === light ? 1 : REFUSALS_PER_TURN / 5);
    await turns(20, [light, ...heavy], refusals);
    expect(open(heavy).length).to.be.within(3, 5);
    const count = (6 * HOLD_MS) / TURN_MS;
    await turns(count, [light, ...heavy], refusals);
    const openTurns = heavy.map((each) => each.openTurns);
    expect(Math.min(...openTurns)).to.be.above(count / 10);
    expect(Math.max(...openTurns)).to.be.below(count / 2);
    expect(light.openTurns).to.equal(count + 20);
  });

  it('are held after fewer refusals on a node that lacks CPU time', async () => {
    const all = sessions(20);
    await turns(40, all, () => REFUSALS_PER_TURN / 20, 5 * REFUSAL_MS);
    expect(open(all).length).to.be.within(3, 5);
  });

  it('stay open if a few refusals are slow', async () => {
    const all = sessions(20);
    await turns(40, all, () => 1, 50 * REFUSAL_MS);
    expect(all.map(({ openTurns }) => openTurns)).to.deep.equal(all.map(() => 40));
  });

  it('stay open if the process pauses during one refusal', async () => {
    const all = sessions(20);
    await turns(5, all, () => 1);
    held.onRefused(all[0]!, 1_000);
    await turns(5, all, () => REFUSALS_PER_TURN / 20 - 1);
    expect(all.map(({ openTurns }) => openTurns)).to.deep.equal(all.map(() => 10));
  });

  it('are released one after the other, soon after the overload has ended', async () => {
    const all = sessions(20);
    await turns(20, all, () => REFUSALS_PER_TURN);
    expect(open(all)).to.have.length(1);
    while (open(all).length < 3) await clock.advance(10);
    expect(open(all).filter((each) => held.sendsBacklog(each))).to.have.length(2);
    await clock.advance(400 + BACKLOG_MS);
    expect(all.some((each) => held.sendsBacklog(each))).to.equal(false);
    expect(open(all)).to.have.length(20);
  });

  it('are released although a few calls are still refused', async () => {
    const all = sessions(20);
    await turns(20, all, () => REFUSALS_PER_TURN);
    await turns(20, all, (session) => (session === all.at(-1) ? 1 : 0));
    expect(open(all)).to.have.length(20);
  });

  it('stay open for their urgent calls, unless those are refused too', async () => {
    const all = sessions(20);
    const [member, flooding] = all as [Session, Session];
    held.onUrgent(member);
    held.onUrgent(flooding);
    held.onRefused(flooding, REFUSAL_MS, true);
    await turns(20, all, () => REFUSALS_PER_TURN);
    expect([member.openTurns, flooding.maxStreams]).to.deep.equal([20, 0]);
  });

  it('are never held if there is only one', async () => {
    const all = sessions(1);
    await turns(20, all, () => BURST_REFUSALS);
    expect(all[0]!.openTurns).to.equal(20);
  });
});
