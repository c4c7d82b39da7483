// Fails if a version of Node has changed the internals that `readSocket` uses. Brokers then still work, but
// allocate for each read.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { expect } from 'chai';
import { BufferPool } from '@tidemark/core';
import { FrameAssembler } from '../src/frame-assembler.ts';
import { readSocket } from '../src/socket-reader.ts';

describe('reading an accepted socket', () => {
  const sent = randomBytes(3_000_000);
  let socket: Socket;

  beforeEach(async () => {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    connect((server.address() as AddressInfo).port, '127.0.0.1').end(sent);
    [socket] = (await once(server, 'connection')) as [Socket];
    server.close();
  });

  it('puts most of a large message directly into its buffer', async () => {
    const message = new FrameAssembler(new BufferPool(), sent.length, Infinity);
    const chunks: Buffer[] = [];
    readSocket(socket, {
      target: () => message.target,
      receive: (chunk) => {
        chunks.push(chunk);
        message.add(chunk, 0);
      },
    });
    await once(socket, 'close');
    const received = message.finish();
    expect(received.equals(sent)).to.equal(true);
    const direct = chunks.filter(({ buffer }) => buffer === received.buffer);
    expect(Buffer.concat(direct).length).to.be.above(sent.length / 4);
    expect(new Set(chunks.map(({ buffer }) => buffer)).size).to.be.at.most(6);
  });

  it('delivers buffered data first, and nothing during a pause', async () => {
    await once(socket, 'readable');
    const copies: Buffer[] = [];
    let duringPause = 0;
    readSocket(socket, {
      receive: (chunk) => {
        if (socket.isPaused()) duringPause += 1;
        copies.push(Buffer.from(chunk));
        socket.pause();
        setImmediate(() => setImmediate(() => socket.resume()));
      },
    });
    await once(socket, 'close');
    expect(Buffer.concat(copies).equals(sent)).to.equal(true);
    expect(duringPause).to.equal(0);
  });
});
