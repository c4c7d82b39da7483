import { rmSync } from 'node:fs';
import { connect as connectHttp2, constants } from 'node:http2';
import { Client, credentials } from '@grpc/grpc-js';
import { expect } from 'chai';
import { startBroker } from '@tidemark/broker';
import { adminService, logService } from '@tidemark/grpc';
import { NodeClock } from '../src/process/node-clock.ts';
import { firstResponse, streamed } from '../../../../test/streamed-calls.ts';
import { batchOf, silent, temporaryFolder, testConfig } from './harness.ts';

const FETCHED = 'tidemark_client_memory_bytes{share="fetch",kind="buffers"}';

/** A clock that the test can put forward. Timers still fire in real time. */
class SkippingClock extends NodeClock {
  skippedMs = 0;

  override monotonicMs(): number {
    return super.monotonicMs() + this.skippedMs;
  }
}

describe('a stalled reader', () => {
  it('is disconnected when other clients need its memory @extended', async () => {
    const clock = new SkippingClock();
    const folder = temporaryFolder();
    const config = testConfig(folder, {
      'client.buffer.max.bytes': `${6 * 1024 * 1024}`,
    });
    const broker = await startBroker({ config, log: silent, clock });
    const address = `127.0.0.1:${broker.ports.get('CLIENT')}`;
    const client = new Client(address, credentials.createInsecure());
    const metric = async (name: string): Promise<number> => {
      const page = await (await fetch(`http://127.0.0.1:${broker.ports.get('HTTP')}/metrics`)).text();
      return Number.parseFloat(page.split(`\n${name} `)[1]!);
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
      while ((await metric(FETCHED)) < 750_000) await new Promise(setImmediate);
      const fetching = firstResponse(client, streamed.Fetch, { partitions: [{ topic: 't' }] });
      while ((await metric('tidemark_client_memory_waiters')) < 1) await new Promise(setImmediate);
      clock.skippedMs = 5_000;
      await fetching;
      expect(await ended).to.equal(constants.NGHTTP2_CANCEL);
    } finally {
      session.destroy();
      client.close();
      await broker.close(0);
      rmSync(folder, { recursive: true, force: true });
    }
  });
});
