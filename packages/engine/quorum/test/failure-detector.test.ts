import { expect } from 'chai';
import { ListeningClock } from '@tidemark/async';
import type { BrokerEpoch, NodeId } from '@tidemark/core';
import { ManualClock } from '../../../foundation/async/test/manual-clock.ts';
import { FailureDetector } from '../src/peer/failure-detector.ts';
import { decodeReachabilityMessage, encodeReachabilityMessage } from '../src/peer/reachability-codec.ts';

const TIMEOUT_MS = 1_200;
const node = (id: number): NodeId => id as NodeId;

/** Nodes 2 and 3 respond immediately unless they are in `deaf`. */
class Fixture {
  readonly clock = new ManualClock();
  readonly listening = new ListeningClock(this.clock);
  readonly deaf = new Set<number>();
  readonly probed: number[] = [];
  urgent: number | undefined;
  returns = 0;
  readonly trips = new FailureDetector({
    clock: this.clock,
    listening: this.listening,
    channel: {
      sendPrefixed: (to) => {
        this.probed.push(to);
        const respond = (): void => this.trips.onResponse(to);
        if (!this.deaf.has(to)) this.clock.setTimer(1, respond);
        return true;
      },
    },
    timeoutMs: TIMEOUT_MS,
    isUrgent: (id) => id === this.urgent,
    onRound: () => undefined,
    onReturn: () => (this.returns += 1),
  });

  constructor() {
    this.listening.start(200);
    this.watch(1);
  }

  watch(epoch: number): void {
    this.trips.watch(new Map([2, 3].map((id) => [node(id), epoch as BrokerEpoch])));
  }
}

describe('round-trip probes', () => {
  it('detect an unresponsive node within the timeout', async () => {
    const fixture = new Fixture();
    await fixture.clock.advance(5_000);
    expect(fixture.trips.silent).to.deep.equal([]);
    fixture.deaf.add(2);
    await fixture.clock.advance(TIMEOUT_MS - 201);
    expect(fixture.trips.silent).to.deep.equal([]);
    await fixture.clock.advance(202);
    expect(fixture.trips.silent).to.deep.equal([2]);
    expect(fixture.trips.isLost(node(3))).to.equal(false);
    fixture.trips.end();
    fixture.listening.close();
    expect(fixture.clock.timerCount).to.equal(0);
  });

  it('accept a node again only after it has responded for the full timeout', async () => {
    const fixture = new Fixture();
    await fixture.clock.advance(1_000);
    fixture.deaf.add(2);
    await fixture.clock.advance(2_000);
    fixture.deaf.clear();
    await fixture.clock.advance(1_000);
    expect(fixture.trips.silent).to.deep.equal([]);
    expect(fixture.trips.isLost(node(2))).to.equal(true);
    await fixture.clock.advance(800);
    expect(fixture.trips.isLost(node(2))).to.equal(false);
  });

  it('detect a node that froze before its first probe', async () => {
    const fixture = new Fixture();
    fixture.deaf.add(2);
    await fixture.clock.advance(TIMEOUT_MS + 1);
    expect(fixture.trips.silent).to.deep.equal([2]);
    expect(fixture.trips.isLost(node(2))).to.equal(true);
  });

  it('become rare for a node that stays silent, unless it is urgent', async () => {
    const fixture = new Fixture();
    fixture.deaf.add(2).add(3);
    fixture.urgent = 3;
    await fixture.clock.advance(5_100);
    fixture.probed.length = 0;
    await fixture.clock.advance(TIMEOUT_MS);
    expect([2, 3].map((id) => fixture.probed.filter((to) => to === id).length)).to.deep.equal([1, 6]);
  });

  it('start anew after a broker restart', async () => {
    const fixture = new Fixture();
    await fixture.clock.advance(1_000);
    fixture.deaf.add(2);
    await fixture.clock.advance(2_000);
    fixture.watch(2);
    expect(fixture.trips.silentMs(node(2))).to.equal(0);
    expect(fixture.trips.isLost(node(2))).to.equal(false);
  });

  it('do not blame other nodes for a pause of this process', async () => {
    const fixture = new Fixture();
    await fixture.clock.advance(1_000);
    fixture.clock.stall(10_000);
    await fixture.clock.advance(0);
    expect(fixture.trips.silent).to.deep.equal([]);
  });

  it('detect that this node was cut off from all others or paused', async () => {
    const fixture = new Fixture();
    const absentUntilMs = (): number => fixture.trips.absentUntilMs(fixture.clock.monotonicMs());
    await fixture.clock.advance(1_000);
    fixture.deaf.add(2);
    await fixture.clock.advance(2_000);
    expect(absentUntilMs(), 'one node still responds').to.equal(-Infinity);
    fixture.deaf.add(3);
    await fixture.clock.advance(2_000);
    expect(absentUntilMs(), 'not at the same time').to.equal(-Infinity);
    fixture.deaf.clear();
    await fixture.clock.advance(3_000);
    for (const id of [2, 3]) fixture.deaf.add(id);
    await fixture.clock.advance(2_000);
    expect(absentUntilMs()).to.equal(10_000);
    expect(fixture.trips.isCutOff).to.equal(true);
    fixture.deaf.clear();
    await fixture.clock.advance(1_300);
    expect(absentUntilMs()).to.be.within(10_000, 10_300);
    expect(fixture.returns).to.equal(1);
    fixture.clock.stall(3_000);
    expect(absentUntilMs(), 'a pause').to.equal(14_300);
    expect(fixture.trips.isCutOff).to.equal(false);
  });
});

describe('encoded round-trip messages', () => {
  it('can be decoded, but are ignored if they have another version', () => {
    const silent = [{ brokerId: 3, brokerEpoch: 2 ** 40 }] as never;
    for (const message of [{ type: 'probe' }, { type: 'response' }, { type: 'report', silent }] as const) {
      const bytes = encodeReachabilityMessage(message).subarray(1);
      expect(decodeReachabilityMessage(bytes)).to.deep.equal(message);
      expect(decodeReachabilityMessage(Uint8Array.of(2, ...bytes.subarray(1)))).to.equal(undefined);
      expect(decodeReachabilityMessage(bytes.subarray(0, -1))).to.equal(undefined);
    }
  });
});
