import { getEventListeners } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type AddressInfo, type Server as NetServer, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { ChannelCredentials, Server, ServerCredentials } from '@grpc/grpc-js';
import { expect } from 'chai';
import { Channel, nodeClock, probeAddress as probeWith } from '@tidemark/grpc';
import { until } from '../../../../test/eventually.ts';
import { selfSigned } from './self-signed.ts';

/** No timeout expires unless a test passes its own clock, so a slow server is not taken for a silent one. */
const probeAddress: typeof probeWith = (address, options) =>
  probeWith(address, { clock: { ...nodeClock, setTimer: () => ({ cancel: () => undefined }) }, ...options });

describe('probeAddress', () => {
  const cleanUp: (() => void)[] = [];
  afterEach(() => {
    for (const step of cleanUp.splice(0)) step();
  });

  async function listen(server: NetServer): Promise<string> {
    const sockets = new Set<Socket>();
    server.on('connection', (socket: Socket) => sockets.add(socket));
    cleanUp.push(() => {
      server.close();
      for (const socket of sockets) socket.destroy();
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  async function listenGrpc(credentials: ServerCredentials): Promise<string> {
    const server = new Server();
    cleanUp.push(() => server.forceShutdown());
    const port = await new Promise<number>((resolve, reject) => {
      server.bindAsync('127.0.0.1:0', credentials, (error, bound) =>
        error === null ? resolve(bound) : reject(error),
      );
    });
    return `127.0.0.1:${port}`;
  }

  const overTls = ChannelCredentials.createSsl(Buffer.from(selfSigned.certificate));
  const serverTls = ServerCredentials.createSsl(null, [
    { private_key: Buffer.from(selfSigned.key), cert_chain: Buffer.from(selfSigned.certificate) },
  ]);
  /**
   * Interprets the first four bytes as the size of a request, like Kafka, and closes the connection if it is
   * too large.
   */
  const sizedRequests = (respond: (request: Buffer) => Buffer): NetServer =>
    createServer((socket) => {
      socket.on('error', () => undefined);
      socket.once('data', (request) => {
        if (request.readInt32BE(0) > 100 * 1024 * 1024) socket.destroy();
        else socket.end(respond(request));
      });
    });
  /** The response to ApiVersions, version 0: size, correlation id, no error, no APIs. */
  const kafka = (): NetServer =>
    sizedRequests((request) =>
      Buffer.concat([Buffer.from([0, 0, 0, 10]), request.subarray(8, 12), Buffer.alloc(6)]),
    );

  it('does not take a server that stops during the probe for one with another protocol', async () => {
    const server = createServer((socket) => {
      server.close();
      socket.destroy();
    });
    expect(await probeAddress(await listen(server))).to.deep.equal({
      state: 'unreachable',
      cause: 'connection refused',
    });
  });

  it('reports a port that refuses connections', async () => {
    const server = createServer();
    const address = await listen(server);
    await new Promise((resolve) => server.close(resolve));
    expect(await probeAddress(address)).to.deep.equal({ state: 'unreachable', cause: 'connection refused' });
    expect(await probeAddress(address, { credentials: overTls })).to.have.property('state', 'unreachable');
  });

  it('reports a host name that does not exist', async () => {
    // DNS labels are limited to 63 characters, so no DNS server is queried.
    const found = await probeAddress(`${'a'.repeat(64)}.invalid:9290`);
    expect(found.state).to.equal('unreachable');
    expect(found.cause).to.match(/host name not found/);
  });

  it('detects a gRPC server, with and without TLS', async () => {
    const plain = await listenGrpc(ServerCredentials.createInsecure());
    const secured = await listenGrpc(serverTls);
    expect(await probeAddress(plain)).to.have.property('state', 'http2');
    expect(await probeAddress(secured, { credentials: overTls })).to.have.property('state', 'http2');
  });

  it('detects an HTTP/1.1 server, and names the listener to use', async () => {
    const address = await listen(createHttpServer((_, response) => response.end('metrics')));
    for (const credentials of [undefined, overTls]) {
      const found = await probeAddress(address, { credentials });
      expect(found.state).to.equal('mismatch');
      expect(found.cause).to.match(/^speaks HTTP\/1\.1, not gRPC: .*HTTP listener.*CLIENT listener, 9290/);
    }
  });

  it('detects a server that requires TLS', async () => {
    const found = await probeAddress(await listenGrpc(serverTls));
    expect(found).to.deep.equal({
      state: 'mismatch',
      cause: 'expects TLS: set security.protocol to SSL or SASL_SSL',
    });
  });

  it('detects a server without TLS', async () => {
    const found = await probeAddress(await listenGrpc(ServerCredentials.createInsecure()), {
      credentials: overTls,
    });
    expect(found.state).to.equal('mismatch');
    expect(found.cause).to.match(/^speaks gRPC without TLS: set security\.protocol to PLAINTEXT/);
  });

  it('detects an untrusted certificate', async () => {
    const found = await probeAddress(await listenGrpc(serverTls), {
      credentials: ChannelCredentials.createSsl(),
    });
    expect(found.state).to.equal('mismatch');
    expect(found.cause).to.match(/^TLS handshake failed: .*self.signed.*ssl\.truststore\.location/);
  });

  it('detects a TLS server without HTTP/2', async () => {
    const { key, certificate: cert } = selfSigned;
    const server = createTlsServer({ key, cert, ALPNProtocols: ['h2'] }, (socket) => {
      socket.on('error', () => undefined);
      socket.once('data', () => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'));
    });
    const found = await probeAddress(await listen(server), { credentials: overTls });
    expect(found.cause).to.match(/^speaks HTTP\/1\.1 over TLS, not gRPC/);
  });

  it('detects a TLS server without ALPN', async () => {
    const { key, certificate: cert } = selfSigned;
    const server = createTlsServer({ key, cert }, (socket) => {
      socket.on('error', () => undefined);
      socket.once('data', () => socket.destroy());
    });
    const found = await probeAddress(await listen(server), { credentials: overTls });
    expect(found.cause).to.match(/^speaks another protocol than gRPC over TLS/);
  });

  it('tells a node that is still starting from one that requires a client certificate', async () => {
    const tls = { key: selfSigned.key, cert: selfSigned.certificate, ALPNProtocols: ['h2'] };
    const close = (socket: Socket) =>
      socket.on('error', () => undefined).once('data', () => socket.destroy());
    for (const [server, credentials] of [
      [createTlsServer(tls, close), overTls],
      [createServer(close), undefined],
      // Docker accepts connections at a published port before the node listens.
      [createServer(close), overTls],
    ] as const) {
      const found = await probeAddress(await listen(server), { credentials });
      expect(found.state).to.equal('unreachable');
      expect(found.cause).to.contain('may be starting');
    }
    const strict = await listen(createTlsServer({ ...tls, requestCert: true }));
    expect((await probeAddress(strict, { credentials: overTls })).cause).to.contain(
      'may require a client certificate',
    );
  });

  it('detects a Kafka broker', async () => {
    for (const credentials of [undefined, overTls]) {
      const found = await probeAddress(await listen(kafka()), { credentials });
      expect(found.state).to.equal('mismatch');
      expect(found.cause).to.match(/^is a Kafka broker, .*9290.* GRPC /);
    }
  });

  it('detects a server with an unknown protocol', async () => {
    for (const credentials of [undefined, overTls]) {
      const address = await listen(sizedRequests(() => Buffer.from('what do you want?')));
      const found = await probeAddress(address, { credentials });
      expect(found.state).to.equal('mismatch');
      expect(found.cause).to.match(/^speaks neither gRPC nor HTTP/);
    }
  });

  it('ends when its channel is closed', async () => {
    const clock = { ...nodeClock, setTimer: () => ({ cancel: () => undefined }) };
    const mute = createServer((socket) =>
      socket.on('error', () => undefined).once('data', () => channel.close()),
    );
    const channel = new Channel(await listen(mute), { clock });
    expect(await channel.probe()).to.have.property('state', 'unreachable');
  });

  it('leaves no listener on its signal, which all probes of a channel share', async () => {
    const { signal } = new AbortController();
    const [plain, secured] = [
      await listenGrpc(ServerCredentials.createInsecure()),
      await listenGrpc(serverTls),
    ];
    for (const address of [plain, secured]) {
      await probeAddress(address, { signal });
      await probeAddress(address, { signal, credentials: overTls });
    }
    await until(() => getEventListeners(signal, 'abort').length === 0);
  });

  it('returns silent for a server that accepts connections but does not respond', async () => {
    let onGreeting = (): void => undefined;
    const greeted = new Promise<void>((resolve) => (onGreeting = resolve));
    const mute = createServer((socket) => {
      socket.on('error', () => undefined);
      socket.once('data', () => onGreeting());
    });
    const address = await listen(mute);
    const timers = new Set<() => void>();
    const clock = {
      ...nodeClock,
      setTimer: (_: number, callback: () => void) => {
        timers.add(callback);
        return { cancel: () => void timers.delete(callback) };
      },
    };
    const finding = probeAddress(address, { clock });
    await greeted;
    for (const callback of timers) callback();
    expect(await finding).to.have.property('state', 'silent');
    expect(timers.size).to.equal(0);
  });
});
