// A channel counts the bytes of its TCP socket, which TLS and HTTP/2 have taken over.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { Channel, clusterService, defaultGrpcLimits, GrpcListener, tlsCredentials } from '@tidemark/grpc';
import { readTlsMaterial } from '@tidemark/net';
import { Authority } from '../certificates.ts';

const SILENCE_MS = 3_000;

describe('an idle stream over TLS @extended', () => {
  it('stays open while the server responds to pings, and fails afterwards', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'tidemark-keepalive-'));
    const authority = new Authority(folder, 'authority');
    const { certificate: keystore, key } = authority.issue({ commonName: 'server' });
    const material = readTlsMaterial({
      keystore,
      key,
      keyPassword: '',
      truststore: authority.file,
      versions: ['TLSv1.3'],
    });
    rmSync(folder, { recursive: true });
    const listener = new GrpcListener(defaultGrpcLimits, {
      material,
      clientAuth: 'none',
      onRefused: () => undefined,
    });
    const port = await listener.listen('127.0.0.1', 0);
    listener.serve([[clusterService, { WatchMetadata: () => undefined }]]);
    const cutMs = performance.now() + 2 * SILENCE_MS;
    let forwardedBytes = 0;
    const proxy = createServer((client) => {
      const server = client.pipe(connect(port, '127.0.0.1'));
      for (const socket of [client, server]) socket.on('error', () => undefined);
      server.on('data', (chunk: Buffer) => {
        if (performance.now() > cutMs) return;
        forwardedBytes += chunk.length;
        client.write(chunk);
      });
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    const channel = new Channel(`127.0.0.1:${(proxy.address() as AddressInfo).port}`, {
      silenceMs: SILENCE_MS,
      credentials: tlsCredentials({ material: () => material, verifyHostname: false }),
    });
    try {
      const stream = channel.stream(clusterService.WatchMetadata);
      await once(stream, 'error');
      expect(performance.now()).to.be.above(cutMs);
      expect(stream.connectionBytes()).to.equal(forwardedBytes);
    } finally {
      channel.close();
      proxy.close();
      await listener.close(0);
    }
  }).timeout(30_000);
});
