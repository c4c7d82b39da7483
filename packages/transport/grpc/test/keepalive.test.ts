import { EventEmitter, once } from 'node:events';
import { connect } from 'node:net';
import { expect } from 'chai';
import { defaultGrpcLimits, GrpcListener } from '@tidemark/grpc';
import { SimClock } from '@tidemark/simulation';
import { keepAlive } from '../src/server/keepalive.ts';
import { uploadPings } from '../src/server/upload-pings.ts';

class Peer extends EventEmitter {
  readonly clock;
  readonly remoteSettings;
  destroyed = false;
  answersPings = false;
  bytesRead = 0;
  bytesWritten = 0;

  constructor(initialWindowSize = 65_535, clock = new SimClock()) {
    super();
    this.clock = clock;
    this.remoteSettings = { initialWindowSize };
    keepAlive(this.clock, defaultGrpcLimits, this, this);
  }

  ping(callback: (error: null) => void): void {
    if (!this.answersPings) return;
    this.bytesRead += 17;
    callback(null);
  }

  destroy(): void {
    this.destroyed = true;
  }

  async survives(durationMs: number): Promise<boolean> {
    await this.clock.advance(durationMs);
    return !this.destroyed;
  }
}

describe('the keepalive of a server', () => {
  it('keeps a peer for as long as it answers pings', async () => {
    for (const peer of [new Peer(), new Peer(2 ** 31 - 1)]) {
      Object.assign(peer, { answersPings: true, bytesWritten: 1e6 });
      expect(await peer.survives(900_000)).to.equal(true);
      peer.answersPings = false;
      expect(await peer.survives(40_000)).to.equal(false);
    }
  });

  it('keeps a peer that answers no ping for as long as its bytes arrive', async () => {
    const peer = new Peer();
    for (let round = 0; round < 20; round++) {
      expect(await peer.survives(25_000)).to.equal(true);
      peer.bytesRead += 1;
      peer.bytesWritten += 1e6;
    }
    expect(await peer.survives(40_000)).to.equal(false);
  });

  it('pings connections of a similar age together', async () => {
    const clock = new SimClock();
    const timesMs = new Set<number>();
    for (let count = 0; count < 50; count++) {
      await clock.advance(10);
      new Peer(undefined, clock).ping = () => void timesMs.add(clock.monotonicMs());
    }
    await clock.advance(35_000);
    expect([...timesMs]).to.deep.equal([30_250, 30_500]);
  });

  it('pings during an upload, but leaves room for its own ping', async () => {
    const clock = new SimClock();
    const seconds: number[] = [];
    const session = { destroyed: false, ping: () => seconds.push(clock.monotonicMs() / 1_000) };
    const onUpload = uploadPings(clock);
    for (let second = 0; second < 60; second++) {
      onUpload(session);
      await clock.advance(1_000);
    }
    expect(seconds).to.deep.equal([3, 6, 9, 12, 15, 18, 21, 24, 27]);
  });

  it('waits longer for a peer without flow control that has data to read', async () => {
    const peer = new Peer(2 ** 31 - 1);
    peer.bytesWritten = 1e6;
    expect([await peer.survives(590_000), await peer.survives(20_000)]).to.deep.equal([true, false]);
  });

  it('closes a real connection that is silent after its preface', async () => {
    const listener = new GrpcListener({ ...defaultGrpcLimits, keepaliveMs: 30, keepaliveTimeoutMs: 10 });
    const port = await listener.listen('127.0.0.1', 0);
    listener.serve([]);
    const socket = connect(port, '127.0.0.1').resume();
    socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0');
    await once(socket, 'close');
    await listener.close(0);
  });
});
