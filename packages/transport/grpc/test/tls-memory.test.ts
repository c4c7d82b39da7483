import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectTcp, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { expect } from 'chai';
import { defaultGrpcLimits } from '@tidemark/grpc';
import { ConnectionAcceptor, TlsMemory, type TlsMaterial } from '@tidemark/net';
import { until } from '../../../../test/eventually.ts';
import { selfSigned } from './self-signed.ts';
import { TestMemory } from './test-memory.ts';

const KIB = 1024;

describe('the memory of TLS', () => {
  let memory: TestMemory;
  let acceptor: ConnectionAcceptor;

  function listen(bufferBytes: number, serve: (socket: Socket) => void): Promise<number> {
    memory = new TestMemory(bufferBytes);
    acceptor = new ConnectionAcceptor({
      limits: defaultGrpcLimits,
      alpn: [],
      onNotAccepted: ({ message }) => expect.fail(message),
      tls: {
        material: { pem: { cert: selfSigned.certificate, key: selfSigned.key } } as TlsMaterial,
        clientAuth: 'none',
        onRefused: () => undefined,
        openAccount: (_, end) => memory.node.open('client', { end }),
      },
    });
    acceptor.serve(serve);
    return acceptor.listen('127.0.0.1', 0);
  }

  afterEach(async () => {
    acceptor.destroyConnections();
    await acceptor.close();
    await until(() => memory.node.owners.size === 0);
  });

  it('limits the number of unfinished handshakes', async () => {
    const port = await listen(500 * KIB, () => expect.fail('no handshake ends'));
    const sockets = Array.from({ length: 5 }, () => connectTcp(port, '127.0.0.1'));
    await until(() => sockets.filter(({ closed }) => closed).length === 2);
    expect(memory.bufferBytes).to.equal(3 * 144 * KIB);
  });

  for (const [totalKib, largestKib] of [
    [1024, 32],
    [64 * 1024, 256],
    [1024 * 1024, 1024],
  ] as const) {
    it(`writes ${largestKib} KiB at once with a total of ${totalKib} KiB, and stays charged for it`, async () => {
      const parts = [randomBytes(5), Buffer.alloc(0), randomBytes(1024 * KIB - 105), randomBytes(100)];
      const writes: number[] = [];
      let chargedBytes = 0;
      const port = await listen(totalKib * KIB, (socket) => {
        const writev = socket._writev!.bind(socket);
        socket._writev = (chunks, done) => {
          writes.push(chunks.reduce((sum, { chunk }) => sum + (chunk as Buffer).length, 0));
          writev(chunks, done);
        };
        const account = memory.node.open('client', { end: () => socket.destroy() });
        TlsMemory.charge(socket, account)!.limitWrites(socket);
        socket.cork();
        for (const part of parts) socket.write(part);
        socket.end().once('close', () => {
          chargedBytes = memory.bufferBytes;
          account.close();
        });
      });
      const client = connect({ port, host: '127.0.0.1', ca: selfSigned.certificate });
      await once(client, 'secureConnect');
      expect((await buffer(client)).equals(Buffer.concat(parts))).to.equal(true);
      await until(() => chargedBytes > 0);
      expect([Math.max(...writes) / KIB, chargedBytes / KIB]).to.deep.equal([
        largestKib,
        40 + 2 * largestKib,
      ]);
    });
  }
});
