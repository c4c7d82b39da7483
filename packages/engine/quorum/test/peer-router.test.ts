import { expect } from 'chai';
import type { NodeId } from '@tidemark/core';
import { PeerRouter } from '@tidemark/quorum';
import { SimClock, SimNetwork, SimPrng } from '@tidemark/simulation';

const [A, B] = [1 as NodeId, 2 as NodeId];

function twoNodes() {
  const clock = new SimClock();
  const network = new SimNetwork({ clock, prng: new SimPrng(1) });
  const [plainA, plainB] = [network.join(A), network.join(B)];
  return { clock, plainA, a: new PeerRouter(plainA), b: new PeerRouter(plainB) };
}

describe('PeerRouter', () => {
  it('delivers a message to its channel, with its sender and without the channel byte', async () => {
    const { clock, a, b } = twoNodes();
    const got: string[] = [];
    for (const kind of [1, 4]) {
      b.channel(kind).onMessage(({ from, payload }) => got.push(`${kind}: ${from} ${payload.join(' ')}`));
    }
    expect(a.channel(4).send(B, new Uint8Array([7, 8]))).to.equal(true);
    expect(a.channel(1).send(B, new Uint8Array(0))).to.equal(true);
    expect(a.channel(1).sendPrefixed(B, new Uint8Array([99, 5]))).to.equal(true);
    await clock.runUntilIdle();
    expect(got).to.deep.equal(['4: 1 7 8', '1: 1 ', '1: 1 5']);
    expect(b.dropped).to.equal(0);
    expect([b.self, a.channel(1).self]).to.deep.equal([B, A]);
  });

  it("does not modify the sender's payload", () => {
    const { a } = twoNodes();
    const payload = new Uint8Array([9]);
    a.channel(1).send(B, payload);
    expect([...payload]).to.deep.equal([9]);
  });

  it('drops and counts empty messages and messages without a receiver', async () => {
    const { clock, plainA, a, b } = twoNodes();
    const got: number[] = [];
    b.channel(1).onMessage(({ payload }) => got.push(payload.length));
    b.channel(3);
    plainA.send(B, new Uint8Array(0));
    plainA.send(B, new Uint8Array([200, 1]));
    a.channel(3).send(B, new Uint8Array([1]));
    a.channel(1).send(B, new Uint8Array([1]));
    await clock.runUntilIdle();
    expect(got).to.deep.equal([1]);
    expect(b.dropped).to.equal(3);
  });

  it('reports at once if the network rejects a message', () => {
    const { a } = twoNodes();
    expect(a.channel(1).send(77 as NodeId, new Uint8Array(1))).to.equal(false);
  });
});
