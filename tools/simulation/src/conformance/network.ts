// Conformance cases for Network while its connections hold. They run on a network without faults. Protocols
// must tolerate loss, duplication and reordering, and the simulation tests cover that.

import assert from 'node:assert/strict';
import { type Network, type NetworkMessage, type NodeId, unpoolBytes } from '@tidemark/core';
import { testPatternBytes, assertSameBytes, type ConformanceCase } from './case.ts';

/** Three connected nodes. `limitBytes` is the limit for queued messages to one peer, at most 64 MiB. */
export interface NetworkUnderTest {
  readonly nodes: readonly [Network, Network, Network];
  readonly limitBytes: number;
}

/** Resolves once `count` messages have arrived. */
function received(node: Network, count: number): Promise<NetworkMessage[]> {
  const messages: NetworkMessage[] = [];
  return new Promise((resolve) => {
    node.onMessage((message) => {
      unpoolBytes(message.payload);
      messages.push(message);
      if (messages.length === count) resolve(messages);
    });
  });
}

const closed = (network: NetworkUnderTest): Promise<unknown> =>
  Promise.all(network.nodes.map((node) => node.close()));

export const networkConformance: readonly ConformanceCase<NetworkUnderTest>[] = [
  {
    name: 'delivers a message with its payload and sender, and never inside send',
    run: async (make) => {
      const network = await make();
      const [a, b] = network.nodes;
      assert.notEqual(a.self, b.self);
      let sending = true;
      const arrived = new Promise<NetworkMessage>((resolve) =>
        b.onMessage((message) => {
          assert(!sending, 'delivered inside send');
          unpoolBytes(message.payload);
          resolve(message);
        }),
      );
      assert.equal(a.send(b.self, testPatternBytes(100_000)), true);
      sending = false;
      const message = await arrived;
      assert.equal(message.from, a.self);
      assertSameBytes(message.payload, testPatternBytes(100_000), 'payload');
      await closed(network);
    },
  },
  {
    name: 'delivers the parts of a bulk message as one payload',
    run: async (make) => {
      const network = await make();
      const [a, b] = network.nodes;
      const whole = testPatternBytes(100_000);
      const ends = [3, 3, 50_000, 50_010, 100_000];
      const arrived = received(b, 1);
      assert.equal(
        a.sendBulk(
          b.self,
          ends.map((end, at) => whole.subarray(ends[at - 1], end)),
        ),
        true,
      );
      assertSameBytes((await arrived)[0]!.payload, whole, 'payload');
      await closed(network);
    },
  },
  {
    name: 'delivers the messages of a sender in order and exactly once, including empty messages',
    run: async (make) => {
      const network = await make();
      const [a, b, c] = network.nodes;
      const arrived = received(b, 400);
      for (let at = 0; at < 200; at++) {
        assert.equal(a.send(b.self, at === 7 ? new Uint8Array(0) : testPatternBytes(at * 10 + 1, at)), true);
        assert.equal(c.send(b.self, testPatternBytes(1, at)), true);
      }
      const messages = await arrived;
      const fromA = messages.filter((message) => message.from === a.self);
      const fromC = messages.filter((message) => message.from === c.self);
      assert.equal(fromA.length, 200);
      for (let at = 0; at < 200; at++) {
        const expected = at === 7 ? new Uint8Array(0) : testPatternBytes(at * 10 + 1, at);
        assertSameBytes(fromA[at]!.payload, expected, `message ${at} of a`);
        assertSameBytes(fromC[at]!.payload, testPatternBytes(1, at), `message ${at} of c`);
      }
      await closed(network);
    },
  },
  {
    name: 'delivers the original data if the sender reuses its buffer',
    run: async (make) => {
      const network = await make();
      const [a, b] = network.nodes;
      const arrived = received(b, 2);
      const buffer = testPatternBytes(5_000);
      a.send(b.self, buffer);
      buffer.fill(0);
      a.send(b.self, buffer);
      assertSameBytes((await arrived)[0]!.payload, testPatternBytes(5_000), 'the first message');
      await closed(network);
    },
  },
  {
    name: 'delivers responses that are sent inside a message handler',
    run: async (make) => {
      const network = await make();
      const [a, b] = network.nodes;
      b.onMessage((message) => void b.send(message.from, message.payload));
      const echoed = received(a, 1);
      a.send(b.self, testPatternBytes(10));
      const [message] = await echoed;
      assert.equal(message!.from, b.self);
      await closed(network);
    },
  },
  {
    name: 'drops messages to an unknown peer immediately, without throwing',
    run: async (make) => {
      const network = await make();
      assert.equal(network.nodes[0].send(2_000_000_000 as NodeId, testPatternBytes(10)), false);
      await closed(network);
    },
  },
  {
    name: 'drops messages above the queue limit of a peer immediately, and accepts messages again when the queue has drained',
    run: async (make) => {
      const network = await make();
      const [a, b, c] = network.nodes;
      assert.equal(a.send(b.self, new Uint8Array(network.limitBytes + 1)), false);
      const message = testPatternBytes(Math.max(1, Math.floor(network.limitBytes / 8)));
      let taken = 0;
      while (a.send(b.self, message)) {
        taken++;
        assert(taken <= 1_000, 'the queue for a peer has no limit');
      }
      assert(taken >= 8, `only ${taken} eighths of the limit were taken`);
      assert.equal(a.send(c.self, message), true, 'each peer must have its own queue');
      await received(b, taken);
      assert.equal(a.send(b.self, message), true, 'a drained queue must accept messages again');
      await received(b, 1);
      await closed(network);
    },
  },
  {
    name: 'neither sends nor receives after close, and can be closed twice',
    run: async (make) => {
      const network = await make();
      const [a, b, c] = network.nodes;
      let late = 0;
      b.onMessage(() => late++);
      await b.close();
      await b.close();
      assert.equal(b.send(a.self, testPatternBytes(3)), false);
      a.send(b.self, testPatternBytes(3));
      // The closed node must not affect the others. Once this message has arrived, the one to the closed node
      // would have arrived, too.
      const arrived = received(c, 1);
      a.send(c.self, testPatternBytes(3));
      await arrived;
      assert.equal(late, 0);
      await closed(network);
    },
  },
];
