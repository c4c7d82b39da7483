import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { connect } from 'node:tls';
import { expect } from 'chai';
import { defaultGrpcLimits, GrpcListener } from '@tidemark/grpc';
import type { TlsMaterial } from '@tidemark/net';
import { until } from '../../../../test/eventually.ts';
import { selfSigned } from './self-signed.ts';

describe('a TLS listener with a schedule', () => {
  it('starts a handshake when it has its turn, and gives no turn to a silent connection', async () => {
    const waiting: (() => void)[] = [];
    const listener = new GrpcListener(defaultGrpcLimits, {
      material: { pem: { cert: selfSigned.certificate, key: selfSigned.key } } as TlsMaterial,
      clientAuth: 'none',
      onRefused: (_, reason) => expect.fail(reason),
      schedule: (_, handshake) => waiting.push(handshake),
    });
    const port = await listener.listen('127.0.0.1', 0);
    listener.serve([]);
    const silent = connectTcp(port, '127.0.0.1');
    const client = connect({ port, host: '127.0.0.1', ca: selfSigned.certificate, ALPNProtocols: ['h2'] });
    try {
      await until(() => listener.connectionCount === 2 && waiting.length === 1);
      expect(client.bytesRead).to.equal(0);
      waiting[0]!();
      await once(client, 'secureConnect');
      expect([client.alpnProtocol, waiting.length]).to.deep.equal(['h2', 1]);
    } finally {
      silent.destroy();
      client.destroy();
      await listener.close(0);
    }
  });
});
