// TLS handshakes that wait for their turn, as they do when many clients reconnect at once.

import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connect } from 'node:tls';
import { expect } from 'chai';
import { defaultGrpcLimits } from '@tidemark/grpc';
import { ConnectionAcceptor, type TlsMaterial } from '@tidemark/net';
import { until } from '../../../../test/eventually.ts';
import { selfSigned } from './self-signed.ts';

describe('a TLS handshake that waits', () => {
  const waiting: { socket: Socket; handshake: () => void }[] = [];
  const ignore = (): void => undefined;
  let acceptor: ConnectionAcceptor;

  afterEach(() => {
    acceptor.destroyConnections();
    return acceptor.close();
  });

  it('is dropped if its client gives up, and otherwise completes', async () => {
    acceptor = new ConnectionAcceptor({
      limits: defaultGrpcLimits,
      alpn: [],
      onNotAccepted: ignore,
      tls: {
        material: { pem: { cert: selfSigned.certificate, key: selfSigned.key } } as TlsMaterial,
        clientAuth: 'none',
        onRefused: ignore,
        schedule: (socket, handshake) => waiting.push({ socket, handshake }),
      },
    });
    acceptor.serve(ignore);
    const port = await acceptor.listen('127.0.0.1', 0);
    const open = () => connect({ host: '127.0.0.1', port, ca: selfSigned.certificate }).on('error', ignore);
    const [impatient, patient] = [open(), open()];
    await until(() => waiting.length === 2);
    impatient.destroy();
    await until(() => waiting.some(({ socket }) => socket.destroyed));
    for (const { handshake } of waiting) handshake();
    await once(patient, 'secureConnect');
    expect(acceptor.connectionCount).to.equal(1);
    patient.destroy();
  });
});
