import { expect } from 'chai';
import type { BrokerId, NodeId } from '@tidemark/core';
import { SimClock, SimNetwork, SimPrng } from '@tidemark/simulation';
import { BrokerProbe } from '../src/peer/broker-probe.ts';
import { PeerRouter, peerChannels } from '../src/peer/peer-router.ts';

const node = (id: number): NodeId => id as NodeId;

function activeController(silent: (nowMs: number) => readonly number[], intervalMs = 250) {
  const clock = new SimClock();
  const network = new SimNetwork({ clock, prng: new SimPrng(1) });
  const own = network.join(node(1));
  const refused: number[] = [];
  own.onRefused?.((peer) => refused.push(peer));
  const channel = new PeerRouter(own).channel(peerChannels.brokerProbe);
  const probe = new BrokerProbe({
    clock,
    channel,
    intervalMs,
    silent: (nowMs) => silent(nowMs) as readonly BrokerId[],
  });
  return { clock, network, refused, probe };
}

describe('probes of the active controller', () => {
  it('repeatedly detect that a silent broker refuses connections', async () => {
    const { clock, refused, probe } = activeController(() => [1, 2]);
    probe.begin();
    await clock.advance(3000);
    expect(refused.length).to.be.above(3);
    expect(new Set(refused), 'not the controller itself').to.deep.equal(new Set([2]));
    probe.end();
    const { length } = refused;
    await clock.advance(3000);
    expect(refused.length, 'some were in flight').to.be.below(length + 2);
  });

  it('are not sent to brokers that are heard', async () => {
    const { clock, network, probe } = activeController((nowMs) => (nowMs > 1000 ? [] : [2]));
    const router = new PeerRouter(network.join(node(2)));
    let arrived = 0;
    router.channel(peerChannels.brokerProbe).onMessage(() => (arrived += 1));
    probe.begin();
    await clock.advance(3000);
    expect(arrived).to.equal(4);
    probe.end();
  });

  it('are not sent if refused connections are ignored', async () => {
    const { clock, refused, probe } = activeController(() => [2], Infinity);
    probe.begin();
    await clock.advance(10_000);
    expect(refused).to.deep.equal([]);
  });
});
