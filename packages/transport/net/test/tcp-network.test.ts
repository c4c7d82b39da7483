import type { LookupAddress } from 'node:dns';
import { connect, type Socket } from 'node:net';
import { expect } from 'chai';
import type { NodeId } from '@tidemark/core';
import { ReceiveMemory } from '@tidemark/net';
import { networkConformance } from '@tidemark/simulation';
import { encodeHandshake, HANDSHAKE_BYTES, PROTOCOL_VERSION } from '../src/peer/handshake.ts';
import { DNS_STALE_AFTER_MS } from '../src/peer/host-resolver.ts';
import { HANDSHAKE_TIMEOUT_MS } from '../src/peer/incoming-connection.ts';
import { CONNECT_STEP_TIMEOUT_MS, SLOW_CONNECT_MS } from '../src/peer/outgoing-connection.ts';
import { RECONNECT_BACKOFF_MS } from '../src/peer/peer-link.ts';
import {
  responseTo,
  HandClock,
  LIMIT_BYTES,
  sendUntilHeard,
  ManualClock,
  tcpServer,
  ThreeNodes,
  until,
} from './peer-scenario.ts';

const helloFrom = (from: number, to: number, version = PROTOCOL_VERSION): Buffer =>
  encodeHandshake({ version, from: from as NodeId, to: to as NodeId });

function lengthOf(bytes: number): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(bytes);
  return length;
}

describe('TcpNetwork is a Network', () => {
  let three: ThreeNodes;
  const start = async (...options: Parameters<typeof ThreeNodes.start>): Promise<ThreeNodes> =>
    (three = await ThreeNodes.start(...options));
  afterEach(() => three.close());

  for (const { name, run } of networkConformance) it(name, () => run(() => start()));
});

describe('TcpNetwork', () => {
  let three: ThreeNodes;
  const servers: { readonly close: () => unknown }[] = [];
  const start = async (...options: Parameters<typeof ThreeNodes.start>): Promise<ThreeNodes> =>
    (three = await ThreeNodes.start(...options));
  const server = async (onConnection: (socket: Socket) => void) => {
    const started = await tcpServer(onConnection);
    servers.push({
      close: () => {
        for (const socket of started.sockets) socket.destroy();
        started.server.close();
      },
    });
    return started;
  };
  afterEach(async () => {
    await three.close();
    for (const each of servers.splice(0)) each.close();
  });

  it('drops messages to a stopped peer, and reconnects after it restarts', async () => {
    const [a, b] = (await start()).nodes;
    const port = three.portOf(2);
    await three.stopListening(2);
    a.send(b.self, new Uint8Array([1]));
    await three.listen(2, port);
    await sendUntilHeard(a, b, 2);
  });

  it('reports the parts of a message that is still incomplete', async () => {
    const [, b] = (await start()).nodes;
    const arriving = new Promise((resolve) => b.onArriving((...reported) => resolve(reported)));
    const socket = connect(three.portOf(2), '127.0.0.1');
    socket.write(helloFrom(1, 2));
    socket.once('data', () => socket.write(Buffer.concat([lengthOf(100), Buffer.of(7, 8)])));
    expect(await arriving).to.deep.equal([1, 7]);
    socket.destroy();
  });

  it('reports the queued bytes and the dropped messages of each peer', async () => {
    const [a, b] = (await start()).nodes;
    expect(a.queues()).to.deep.equal([]);
    expect(a.send(b.self, new Uint8Array(LIMIT_BYTES))).to.equal(true);
    expect(a.send(b.self, new Uint8Array(1))).to.equal(false);
    expect(a.sendBulk(b.self, [new Uint8Array(7)])).to.equal(true);
    expect(a.queues()).to.deep.equal([
      { peer: b.self, lane: 'control', queuedBytes: LIMIT_BYTES, dropped: 1 },
      { peer: b.self, lane: 'bulk', queuedBytes: 7, dropped: 0 },
    ]);
    await until(() => a.queues().every(({ queuedBytes }) => queuedBytes === 0));
  });

  it('reports a peer that refuses connections, once per attempt @extended', async () => {
    const clock = new ManualClock();
    const [a, b, c] = (await start({ clock })).nodes;
    const refused: number[] = [];
    a.onRefused((peer) => refused.push(peer));
    await sendUntilHeard(a, b, 1);
    const port = three.portOf(2);
    await three.stopListening(2);
    let turns = 0;
    const sending = setInterval(() => {
      for (let more = 0; more < 20; more++) a.send(b.self, new Uint8Array(1));
      a.send(c.self, new Uint8Array(1));
      turns += 1;
    }, 5);
    const startMs = clock.nowMs;
    while (refused.length < 4) {
      const turn = turns;
      clock.nowMs += RECONNECT_BACKOFF_MS / 10;
      await until(() => turns >= turn + 2);
      const attempts = Math.floor((clock.nowMs - startMs) / RECONNECT_BACKOFF_MS) + 1;
      expect(refused.length, 'one report per attempt').to.be.at.most(attempts);
    }
    expect(new Set(refused)).to.deep.equal(new Set([2]));
    clearInterval(sending);
    await three.listen(2, port);
    const passing = setInterval(() => (clock.nowMs += RECONNECT_BACKOFF_MS), 5);
    await sendUntilHeard(a, b, 2);
    clearInterval(passing);
  });

  it('reports that the process of a peer has ended without another message to it', async () => {
    const clock = new ManualClock();
    const [a, b] = (await start({ clock })).nodes;
    await sendUntilHeard(a, b, 1);
    clock.nowMs += RECONNECT_BACKOFF_MS;
    const refused = new Promise((resolve) => a.onRefused(resolve));
    await three.stopListening(2);
    expect(await refused).to.equal(2);
  });

  it('reports a process that still accepts a connection while it ends', async () => {
    const clock = new ManualClock();
    const [a, b] = (await start({ clock })).nodes;
    const refused = new Promise((resolve) => a.onRefused(resolve));
    const ending = await server((socket) => {
      if (ending.sockets.length === 1) socket.write(helloFrom(2, 1));
      else {
        ending.server.close();
        socket.destroy();
      }
    });
    three.move(2, ending.port);
    a.send(b.self, new Uint8Array(1));
    await until(() => a.queues()[0]!.queuedBytes === 0);
    clock.nowMs += RECONNECT_BACKOFF_MS;
    ending.sockets[0]!.destroy();
    expect(await refused).to.equal(2);
    expect(ending.sockets.length).to.equal(2);
  });

  it('does not report a peer that accepts connections but never responds', async () => {
    const clock = new HandClock();
    const [a, b] = (await start({ clock })).nodes;
    let refusals = 0;
    a.onRefused(() => (refusals += 1));
    const mute = await server(() => undefined);
    three.move(2, mute.port);
    const sending = setInterval(() => a.send(b.self, new Uint8Array(1)), 5);
    await until(() => mute.sockets.length === 1);
    clock.fire(SLOW_CONNECT_MS);
    await until(() => mute.sockets.length === 2);
    clearInterval(sending);
    expect(refusals).to.equal(0);
  });

  it('abandons a connection attempt to an unresponsive peer, without delaying other peers', async () => {
    const clock = new HandClock();
    const [a, b, c] = (await start({ clock })).nodes;
    const mute = await server(() => undefined);
    three.move(2, mute.port);
    const chunk = new Uint8Array(LIMIT_BYTES / 4);
    expect(a.send(b.self, chunk)).to.equal(true);
    await until(() => mute.sockets.length === 1);
    let taken = 1;
    while (a.send(b.self, chunk)) taken += 1;
    expect(taken, 'the queue is bounded').to.equal(4);
    await sendUntilHeard(a, c, 7);
    // The attempt is abandoned after the timeout, and the next one gets no response either.
    clock.fire(SLOW_CONNECT_MS);
    const retry = setInterval(() => a.send(b.self, new Uint8Array([1])), 10);
    await until(() => mute.sockets.length === 2);
    clearInterval(retry);
    expect(a.send(b.self, chunk), 'the queue of the first attempt was dropped').to.equal(true);
    // The old connection stays half-open while a real node takes over the port.
    mute.server.close();
    await new Promise((resolve) => setImmediate(resolve));
    await three.listen(2, mute.port);
    clock.fire(SLOW_CONNECT_MS);
    await sendUntilHeard(a, b, 9);
  });

  it('connects however long the DNS lookup takes, and later uses the previous address meanwhile @extended', async () => {
    const clock = new HandClock();
    const lookups: (() => void)[] = [];
    const resolveHost = () =>
      new Promise<LookupAddress[]>((resolve) =>
        lookups.push(() => resolve([{ address: '127.0.0.1', family: 4 }])),
      );
    const [a, b] = (await start({ clock, resolveHost })).nodes;
    three.move(2, three.portOf(2), 'node-2.test');
    const heard = sendUntilHeard(a, b, 1);
    await until(() => {
      clock.fire(SLOW_CONNECT_MS);
      clock.fire(CONNECT_STEP_TIMEOUT_MS);
      return three.problems.length === 3;
    });
    expect(three.problems[0]).to.contain('the DNS lookup is not complete after 1000 ms');
    expect(lookups.length, 'all attempts share one lookup').to.equal(1);
    lookups[0]!();
    await heard;
    const arrived = new Promise((resolve) => b.onMessage(({ payload }) => payload[0] === 2 && resolve(true)));
    a.sendBulk(b.self, [new Uint8Array([2])]);
    await until(() => lookups.length === 2);
    clock.fire(DNS_STALE_AFTER_MS);
    await arrived;
  });

  it('connects if every handshake is slow', async () => {
    const clock = new HandClock();
    const handshakes: (() => void)[] = [];
    const secure = (socket: Socket) =>
      new Promise<Socket>((resolve) => handshakes.push(() => resolve(socket)));
    const [a, b] = (await start({ clock, secure })).nodes;
    const heard = sendUntilHeard(a, b, 1);
    for (const attempts of [1, 2, 3]) {
      await until(() => handshakes.length === attempts);
      clock.fire(SLOW_CONNECT_MS);
    }
    expect(three.problems[0]).to.contain('the TLS handshake is not complete');
    handshakes[0]!();
    await heard;
  });

  it('reports the step at which a connection failed, and the cause', async () => {
    const unknown = Object.assign(new Error('getaddrinfo ENOTFOUND node-2.test'), { code: 'ENOTFOUND' });
    const [a, b] = (await start({ resolveHost: () => Promise.reject(unknown) })).nodes;
    three.move(2, 1, 'node-2.test');
    a.send(b.self, new Uint8Array(1));
    await until(() => three.problems.length === 1);
    three.move(2, (await server((socket) => socket.once('data', () => socket.end()))).port);
    a.send(b.self, new Uint8Array(1));
    await until(() => three.problems.length === 2);
    expect(three.problems).to.deep.equal([
      'the DNS lookup failed: getaddrinfo ENOTFOUND node-2.test',
      'the handshake between the nodes failed: the other side closed the connection',
    ]);
  });

  it('replaces an established connection whose other side is silent', async () => {
    const [a, b] = (await start({ silenceMs: 100 })).nodes;
    const port = three.portOf(2);
    const outbound: Socket[] = [];
    const proxy = await server((socket) => {
      const onward = connect(port, '127.0.0.1');
      onward.on('error', () => onward.destroy());
      outbound.push(onward);
      socket.pipe(onward);
      onward.pipe(socket);
    });
    three.move(2, proxy.port);
    await sendUntilHeard(a, b, 1);
    expect(outbound.length).to.equal(1);
    // Discard all data on this connection without closing it, so that neither side notices the failure.
    proxy.sockets[0]!.unpipe().resume();
    outbound[0]!.unpipe().resume();
    await sendUntilHeard(a, b, 2);
    expect(outbound.length).to.equal(2);
    // The receiver also abandons the half-open connection.
    await until(() => outbound[0]!.destroyed || outbound[0]!.readableEnded);
    for (const socket of outbound) socket.destroy();
  });

  it('keeps the connection to a peer that reads slowly, drops what does not fit, and serves other peers @extended', async () => {
    const [a, b, c] = (await start({ silenceMs: 100 })).nodes;
    const slow = await server((socket) => {
      socket.once('data', () => {
        socket.pause();
        socket.write(helloFrom(2, 1));
        const beats = setInterval(() => socket.write(Buffer.alloc(1)), 10);
        socket.once('close', () => clearInterval(beats));
      });
    });
    three.move(2, slow.port);
    const message = new Uint8Array(LIMIT_BYTES / 4);
    const sending = setInterval(() => a.sendBulk(b.self, [message]), 1);
    const queue = () => a.queues().find(({ lane }) => lane === 'bulk');
    await until(() => (queue()?.dropped ?? 0) > 200);
    clearInterval(sending);
    await sendUntilHeard(a, c, 1);
    expect(slow.sockets.length, 'the connection was kept').to.equal(1);
    expect(queue()!.queuedBytes)
      .to.be.above(LIMIT_BYTES / 2)
      .and.at.most(LIMIT_BYTES);
  });

  it('reconnects when the address of a peer changes', async () => {
    const [a, b] = (await start()).nodes;
    await sendUntilHeard(a, b, 1);
    // The old listener still runs, so only the new address directs the messages to the new one.
    const elsewhere = await three.listen(2);
    await sendUntilHeard(a, b, 2);
    expect(elsewhere.connectionCount).to.equal(1);
    three.move(2, undefined);
    // The address is looked up once in a turn, and this turn may have sent a message already.
    await new Promise(setImmediate);
    expect(a.send(b.self, new Uint8Array(1))).to.equal(false);
  });

  it('sends to a process at an address that is not the known one', async () => {
    const [a, b] = (await start()).nodes;
    const endpoint = { host: '127.0.0.1', port: three.portOf(2) };
    three.move(2, undefined);
    const arrived = new Promise((resolve) => b.onMessage(({ payload }) => resolve(payload[0])));
    a.sendAt(b.self, endpoint, new Uint8Array([7]));
    expect(await arrived).to.equal(7);
    expect(a.send(b.self, new Uint8Array(1))).to.equal(false);
  });

  it('sends what is queued before it closes', async () => {
    const [a, b] = (await start()).nodes;
    await sendUntilHeard(a, b, 1);
    // Copies of the first message can still arrive.
    const arrived = new Promise((resolve) =>
      b.onMessage(({ payload }) => {
        if (payload[0] !== 1) resolve(payload[0]);
      }),
    );
    a.send(b.self, new Uint8Array([2]));
    await a.close();
    expect(await arrived).to.equal(2);
  });

  it('reports an address that belongs to another node or to another program', async () => {
    const [a, b] = (await start()).nodes;
    three.move(2, three.portOf(3));
    a.send(b.self, new Uint8Array(1));
    await until(() => three.problems.length === 1);
    expect(three.problems[0]).to.contain('it is node 3, not node 2');
    expect(three.rejected[0]).to.contain('it looks for node 2, but this is node 3');
    const web = await server((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'));
    three.move(2, web.port);
    a.send(b.self, new Uint8Array(1));
    await until(() => three.problems.length === 2);
    expect(three.problems[1]).to.contain('not a Tidemark node, but uses HTTP');
  });
});

describe('a connection to a node is rejected', () => {
  let three: ThreeNodes;
  afterEach(() => three.close());

  /** Returns the reason, after the node has closed the connection. */
  async function reasonFor(...data: readonly Uint8Array[]): Promise<string | undefined> {
    three = await ThreeNodes.start();
    three.nodes[0].onMessage(() => expect.fail('a message was received'));
    await responseTo(three.portOf(1), ...data);
    return three.rejected[0];
  }

  const apiVersions = Buffer.from([0, 0, 0, 10, 0, 18, 0, 3, 0, 0, 0, 1, 0xff, 0xff]);
  const cases: readonly (readonly [string, readonly Uint8Array[], string])[] = [
    ['for an HTTP request', [Buffer.from('GET / HTTP/1.1\r\n\r\n')], 'uses HTTP'],
    ['for a gRPC client', [Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')], 'uses HTTP'],
    ['for a Kafka client', [apiVersions], 'uses the Kafka protocol'],
    ['for a TLS client', [Buffer.from([22, 3, 1, 2, 0, 1, 0])], 'uses TLS'],
    ['for another protocol', [Buffer.from('tidy')], 'uses an unknown protocol'],
    ['if it looks for another node', [helloFrom(2, 9)], 'it looks for node 9, but this is node 1'],
    ['for another version', [helloFrom(2, 1, 7)], 'version 7 of the protocol between nodes'],
    [
      'for a message above the limit',
      [helloFrom(2, 1), lengthOf(LIMIT_BYTES + 1)],
      `node 2 sent a message of ${LIMIT_BYTES + 1} bytes, and the limit is ${LIMIT_BYTES}`,
    ],
  ];
  for (const [name, data, reason] of cases) {
    it(name, async () => expect(await reasonFor(...data)).to.contain(reason));
  }

  it('with a response that names the node and its version', async () => {
    three = await ThreeNodes.start();
    expect(await responseTo(three.portOf(1), helloFrom(2, 9, 7))).to.deep.equal(helloFrom(1, 2));
  });

  it('if the handshake is not completed in time', async () => {
    const clock = new HandClock();
    three = await ThreeNodes.start({ clock });
    const socket = connect(three.portOf(1), '127.0.0.1');
    const closed = new Promise((resolve) => socket.on('close', resolve));
    // The node may reset the connection, because it does not read the rest.
    socket.on('error', () => undefined);
    socket.write(helloFrom(2, 1).subarray(0, HANDSHAKE_BYTES - 1));
    const ticks = setInterval(() => clock.fire(HANDSHAKE_TIMEOUT_MS), 5);
    await closed;
    clearInterval(ticks);
    expect(three.rejected[0]).to.contain('did not complete the handshake');
  });

  it('if it has the largest incomplete message when the memory is full', async () => {
    const received = new ReceiveMemory(1_000_000);
    three = await ThreeNodes.start({ received });
    const large = responseTo(three.portOf(1), helloFrom(2, 1), lengthOf(900_000), Buffer.alloc(700_000));
    const small = connect(three.portOf(1), '127.0.0.1');
    await until(() => received.usedBytes >= 700_000);
    small.write(Buffer.concat([helloFrom(3, 1), lengthOf(600_000), Buffer.alloc(500_000)]));
    await large;
    expect(three.rejected[0]).to.contain('no memory for more messages');
    await until(() => received.usedBytes === 600_000);
    small.destroy();
    await until(() => received.usedBytes === 0);
  });
});
