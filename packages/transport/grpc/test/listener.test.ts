import { once } from 'node:events';
import { connect, Server } from 'node:net';
import { Client, credentials, status, type ClientDuplexStream, type ServiceError } from '@grpc/grpc-js';
import { expect } from 'chai';
import {
  defaultGrpcLimits,
  GrpcListener,
  HealthRegistry,
  healthHandlers,
  healthService,
  reflectionHandlers,
  reflectionService,
  type ServerReflectionRequest,
  type ServerReflectionResponseOutput,
} from '@tidemark/grpc';
import { until } from '../../../../test/eventually.ts';

type Stream = ClientDuplexStream<ServerReflectionRequest, ServerReflectionResponseOutput>;

/** Returns the TCP server that starts to listen during `begin`. */
async function listening(begin: () => Promise<unknown>): Promise<Server> {
  const prototype = Server.prototype as { listen: unknown };
  const { listen } = prototype;
  const found: Server[] = [];
  prototype.listen = function (this: Server, ...options: unknown[]) {
    found.push(this);
    return Reflect.apply(listen as () => Server, this, options) as Server;
  };
  try {
    await begin();
  } finally {
    prototype.listen = listen;
  }
  return found[0]!;
}

describe('GrpcListener', () => {
  let listener: GrpcListener;
  let client: Client;
  let health: HealthRegistry;
  let tcp: Server;
  let notAccepted: Error[];

  beforeEach(async () => {
    health = new HealthRegistry();
    health.set('', 'SERVING');
    notAccepted = [];
    listener = new GrpcListener(defaultGrpcLimits, undefined, undefined, (cause) => notAccepted.push(cause));
    let port = 0;
    tcp = await listening(async () => {
      port = await listener.listen('127.0.0.1', 0);
    });
    listener.serve([healthHandlers(health), ...reflectionHandlers(() => ['grpc.health.v1.Health'])]);
    client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
  });

  afterEach(async () => {
    client.close();
    await listener.close(0);
  });

  const check = (service: string): Promise<string> =>
    new Promise((resolve, reject) => {
      const { path, requestSerialize, responseDeserialize } = healthService.Check;
      client.makeUnaryRequest(path, requestSerialize, responseDeserialize, { service }, (error, response) => {
        if (error) reject(error);
        else resolve((response as { status: string }).status);
      });
    });

  it('responds to a health check with a service name that is too long for the status', async () => {
    for (const name of ['x'.repeat(1_000_000), `${'x'.repeat(63)}\u{1f600}`]) {
      const error = await check(name).then(
        () => undefined,
        (each: unknown) => each as ServiceError,
      );
      expect(error?.code).to.equal(status.NOT_FOUND);
    }
  });

  it('keeps running and reports the cause if it cannot accept a connection', async () => {
    // Node emits this error when the process has no file descriptors left or the kernel is out of memory.
    const cause = Object.assign(new Error('accept EMFILE'), { code: 'EMFILE' });
    tcp.emit('error', cause);
    expect(notAccepted).to.deep.equal([cause]);
    expect(await check('')).to.equal('SERVING');
  });

  it('serves health checks, with NOT_FOUND for unknown services', async () => {
    expect(await check('')).to.equal('SERVING');
    health.set('', 'NOT_SERVING');
    expect(await check('')).to.equal('NOT_SERVING');
    const error = await check('no.such.Service').then(
      () => undefined,
      (each: unknown) => each as ServiceError,
    );
    expect(error?.code).to.equal(status.NOT_FOUND);
  });

  it('sends every change to a health watch, also for a service that is added later', async () => {
    const { path, requestSerialize, responseDeserialize } = healthService.Watch;
    const call = client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, {
      service: 'late',
    });
    call.on('error', () => undefined);
    const messages = call[Symbol.asyncIterator]() as AsyncIterator<{ status: string }>;
    const next = async (): Promise<string | undefined> =>
      ((await messages.next()).value as { status: string }).status;
    expect(await next()).to.equal('SERVICE_UNKNOWN');
    health.set('late', 'SERVING');
    expect(await next()).to.equal('SERVING');
    health.setAll('NOT_SERVING');
    expect(await next()).to.equal('NOT_SERVING');
    call.cancel();
  });

  const reflect = async (
    call: Stream,
    request: ServerReflectionRequest,
  ): Promise<ServerReflectionResponseOutput> => {
    const response = new Promise<ServerReflectionResponseOutput>((resolve, reject) => {
      call.once('data', resolve);
      call.once('error', reject);
    });
    call.write(request);
    return response;
  };

  it('serves reflection, and sends each file descriptor once per stream', async () => {
    const { path, requestSerialize, responseDeserialize } = reflectionService.ServerReflectionInfo;
    for (const name of [path, path.replace('.v1.', '.v1alpha.')]) {
      const call = client.makeBidiStreamRequest(name, requestSerialize, responseDeserialize);
      const listed = await reflect(call, { listServices: '' });
      expect(listed.listServicesResponse).to.deep.equal({ service: [{ name: 'grpc.health.v1.Health' }] });
      const files = async (request: ServerReflectionRequest): Promise<number | undefined> =>
        (await reflect(call, request)).fileDescriptorResponse?.fileDescriptorProto.length;
      // log.proto imports error.proto and types.proto.
      expect(await files({ fileContainingSymbol: 'tidemark.internal.v1.LogService' })).to.equal(3);
      // The same file again, without its imports, which have already been sent.
      expect(await files({ fileContainingSymbol: 'tidemark.internal.v1.LogService.ProduceStream' })).to.equal(
        1,
      );
      expect(
        await files({ fileContainingSymbol: 'grpc.health.v1.HealthCheckResponse.ServingStatus' }),
      ).to.equal(1);
      expect(await files({ fileByFilename: 'tidemark/internal/v1/error.proto' })).to.equal(1);
      const missing = await reflect(call, { fileContainingSymbol: 'no.Such' });
      expect(missing.errorResponse?.errorCode).to.equal(status.NOT_FOUND);
      call.end();
    }
  });

  it('closes connections that wait too long for startup, and serves newer ones afterwards', async () => {
    const early = new GrpcListener(defaultGrpcLimits);
    const port = await early.listen('127.0.0.1', 0);
    const waiting = connect(port, '127.0.0.1').on('error', () => undefined);
    await once(waiting, 'close');
    client.close();
    client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
    const response = check('');
    await until(() => early.connectionCount > 0);
    early.serve([healthHandlers(health)]);
    expect(await response).to.equal('SERVING');
    await early.close(0);
  });

  it('returns EADDRINUSE if the port is in use', async () => {
    const first = new GrpcListener(defaultGrpcLimits);
    const port = await first.listen('127.0.0.1', 0);
    const second = new GrpcListener(defaultGrpcLimits);
    const error = await second.listen('127.0.0.1', port).then(
      () => undefined,
      (each: unknown) => each as NodeJS.ErrnoException,
    );
    expect(error?.code).to.equal('EADDRINUSE');
    await first.close(0);
    await second.close(0);
  });
});
