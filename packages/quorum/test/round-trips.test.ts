import { expect } from 'chai';
import type { BrokerEpoch, NodeId } from '@tidemark/core';
import { ManualClock } from '../../async/test/manual-clock.ts';
import { decodeRoundTrip, encodeRoundTrip } from '../src/peer/round-trip-codec.ts';
import { RoundTrips } from '../src/peer/round-trips.ts';

const TIMEOUT_MS = 1_200;
const node = (id: number): NodeId => id as NodeId;

/** Nodes 2 and 3 answer immediately unless they are in `deaf`. */
class Scene {
  readonly clock = new ManualClock();
  readonly deaf = new Set<number>();
  returns = 0;
  readonly trips = new RoundTrips({
    clock: this.clock,
    channel: {
      sendPrefixed: (to) => {
        const answer = (): void => this.trips.answered(to);
        if (!this.deaf.has(to)) this.clock.setTimer(1, answer);
        return true;
      },
    },
    timeoutMs: TIMEOUT_MS,
    onRound: () => undefined,
    onReturn: () => (this.returns += 1),
  });

  constructor() {
    this.watch(1);
  }

  watch(epoch: number): void {
    this.trips.watch(new Map([2, 3].map((id) => [node(id), epoch as BrokerEpoch])));
  }
}

describe('round-trip probes', () => {
  it('detect an unresponsive node within the timeout', async () => {
    const scene = new Scene();
    await scene.clock.advance(5_000);
    expect(scene.trips.silent).to.deep.equal([]);
    scene.deaf.add(2);
    await scene.clock.advance(TIMEOUT_MS - 201);
    expect(scene.trips.silent).to.deep.equal([]);
    await scene.clock.advance(202);
    expect(scene.trips.silent).to.deep.equal([2]);
    expect(scene.trips.isLost(node(3))).to.equal(false);
    scene.trips.end();
    expect(scene.clock.timerCount).to.equal(0);
  });

  it('accept a node again only after it has responded for the full timeout', async () => {
    const scene = new Scene();
    await scene.clock.advance(1_000);
    scene.deaf.add(2);
    await scene.clock.advance(2_000);
    scene.deaf.clear();
    await scene.clock.advance(1_000);
    expect(scene.trips.silent).to.deep.equal([]);
    expect(scene.trips.isLost(node(2))).to.equal(true);
    await scene.clock.advance(800);
    expect(scene.trips.isLost(node(2))).to.equal(false);
  });

  it('ignore a node that has never responded, because its version may not support probes', async () => {
    const scene = new Scene();
    scene.deaf.add(2);
    await scene.clock.advance(5_000);
    expect(scene.trips.silentMs(node(2))).to.equal(undefined);
    expect(scene.trips.isLost(node(2))).to.equal(false);
    scene.trips.probed(node(2));
    expect(scene.trips.silentMs(node(2)), 'it supports probes').to.be.at.least(5_000 - 200);
  });

  it('start anew after a broker restart', async () => {
    const scene = new Scene();
    await scene.clock.advance(1_000);
    scene.deaf.add(2);
    await scene.clock.advance(2_000);
    scene.watch(2);
    expect(scene.trips.silentMs(node(2))).to.equal(undefined);
    expect(scene.trips.isLost(node(2))).to.equal(false);
  });

  it('do not blame other nodes for a pause of this process', async () => {
    const scene = new Scene();
    await scene.clock.advance(1_000);
    scene.clock.stall(10_000);
    expect(scene.trips.isOnTime(scene.clock.monotonicMs())).to.equal(false);
    await scene.clock.advance(0);
    expect(scene.trips.silent).to.deep.equal([]);
  });

  it('detect that this node was cut off from all others or paused', async () => {
    const scene = new Scene();
    const cutOffUntilMs = (): number => scene.trips.cutOffUntilMs(scene.clock.monotonicMs());
    await scene.clock.advance(1_000);
    scene.deaf.add(2);
    await scene.clock.advance(2_000);
    expect(cutOffUntilMs(), 'one node still responds').to.equal(-Infinity);
    scene.deaf.add(3);
    await scene.clock.advance(2_000);
    expect(cutOffUntilMs(), 'not at the same time').to.equal(-Infinity);
    scene.deaf.clear();
    await scene.clock.advance(3_000);
    for (const id of [2, 3]) scene.deaf.add(id);
    await scene.clock.advance(2_000);
    expect(cutOffUntilMs()).to.equal(10_000);
    scene.deaf.clear();
    await scene.clock.advance(1_300);
    expect(cutOffUntilMs()).to.be.within(10_000, 10_300);
    expect(scene.returns).to.equal(1);
    scene.clock.stall(3_000);
    expect(cutOffUntilMs(), 'a pause').to.equal(14_300);
  });
});

describe('encoded round-trip messages', () => {
  it('can be decoded, but are ignored if they have another version', () => {
    const silent = [{ brokerId: 3, brokerEpoch: 2 ** 40 }] as never;
    for (const message of [{ type: 'probe' }, { type: 'answer' }, { type: 'report', silent }] as const) {
      const bytes = encodeRoundTrip(message).subarray(1);
      expect(decodeRoundTrip(bytes)).to.deep.equal(message);
      expect(decodeRoundTrip(Uint8Array.of(2, ...bytes.subarray(1)))).to.equal(undefined);
      expect(decodeRoundTrip(bytes.subarray(0, -1))).to.equal(undefined);
    }
  });
});
