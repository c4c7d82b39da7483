import { rmSync } from 'node:fs';
import { connect as connectHttp2, constants } from 'node:http2';
import { Client, credentials } from '@grpc/grpc-js';
import { expect } from 'chai';
import { startBroker } from '@tidemark/broker';
import type { Timer } from '@tidemark/core';
import { adminService, logService } from '@tidemark/grpc';
import { NodeClock } from '../src/process/node-clock.ts';
import { firstResponse, streamed } from '../../../../test/streamed-calls.ts';
import { batchOf, silent, temporaryFolder, testConfig } from './harness.ts';

const STALLED_MS = 30_000;

/** A clock that holds back timers of this length until the test calls `expireOldest`. */
class HeldClock extends NodeClock {
  readonly #held = new Set<() => void>();

  override setTimer(delayMs: number, callback: () => void): Timer {
    if (delayMs !== STALLED_MS) return super.setTimer(delayMs, callback);
    this.#held.add(callback);
    return { cancel: () => void this.#held.delete(callback) };
  }

  expireOldest(): void {
    const [callback] = this.#held;
    this.#held.delete(callback!);
    callback?.();
  }
}

describe('a stalled reader', () => {
  it('is disconnected when other clients need its memory', async () => {
    const clock = new HeldClock();
    const folder = temporaryFolder();
    const config = testConfig(folder, {
      'queued.max.response.bytes': '1048576',
      'fetch.max.bytes': '1048576',
    });
    const broker = await startBroker({ config, log: silent, clock });
    const address = `127.0.0.1:${broker.ports.get('CLIENT')}`;
    const client = new Client(address, credentials.createInsecure());
    const inFlight = async (): Promise<number> => {
      const page = await fetch(`http://127.0.0.1:${broker.ports.get('HTTP')}/metrics`);
      return Number(/^tidemark_response_bytes_in_flight (\d+)/m.exec(await page.text())?.[1]);
    };
    const session = connectHttp2(`http://${address}`);
    try {
      await firstResponse(client, adminService.CreateTopics, { topics: [{ name: 't', partitionCount: 1 }] });
      const batches = batchOf(['x'.repeat(1_000_000)]);
      for (let at = 0; at < 4; at++) {
        await firstResponse(client, streamed.Produce, { partitions: [{ topic: 't', batches }] });
      }
      const stream = session.request({
        ':method': 'POST',
        ':path': logService.FetchStream.path,
        'content-type': 'application/grpc',
      });
      const ended = new Promise<number>((resolve) => {
        stream.on('error', () => undefined);
        stream.on('close', () => resolve(stream.rstCode));
      });
      const wanted = streamed.Fetch.requestSerialize({ partitions: [{ topic: 't' }] });
      const message = Buffer.alloc(5 + wanted.length);
      message.writeUInt32BE(wanted.length, 1);
      message.set(wanted, 5);
      stream.write(message);
      while ((await inFlight()) < 1_000_000) await new Promise(setImmediate);
      const read = () => firstResponse(client, streamed.Fetch, { partitions: [{ topic: 't' }] });
      // The clock may expire the push to this reader, too.
      const fetching = read().catch(read);
      while (!stream.closed) {
        if ((await inFlight()) >= 1_000_000) clock.expireOldest();
      }
      await fetching;
      expect(await ended).to.equal(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    } finally {
      session.destroy();
      client.close();
      await broker.close(0);
      rmSync(folder, { recursive: true, force: true });
    }
  });
});
