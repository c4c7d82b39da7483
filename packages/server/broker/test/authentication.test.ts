import { connect as connectHttp2 } from 'node:http2';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { status, type ServiceError } from '@grpc/grpc-js';
import { expect } from 'chai';
import {
  authService,
  Channel,
  clusterService,
  healthService,
  logService,
  securityService,
} from '@tidemark/grpc';
import { ScramClient, scramKeysOf } from '@tidemark/net';
import { until } from '../../../../test/eventually.ts';
import { batchOf, withStoppedClock } from './harness.ts';
import { SecuredBroker, type TestCaller } from './security-harness.ts';

const statusOf = (promise: Promise<unknown>): Promise<status | 'served'> =>
  promise.then(
    () => 'served' as const,
    (error: unknown) => (error as ServiceError).code,
  );
const describe_ = (caller: TestCaller): Promise<status | 'served'> =>
  statusOf(caller.call(clusterService.DescribeCluster, { allowStale: true }));

describe('a SASL listener', () => {
  let secured: SecuredBroker;

  before(async () => {
    secured = await SecuredBroker.start();
  });
  after(() => secured.stop());

  it('serves clients that authenticated with SCRAM, and only health checks for others', async () => {
    await secured.createUser('ann', 'secret');
    await secured.createUser('bob', 'hidden', 'SCRAM-SHA-512');
    for (const [user, password, mechanism] of [
      ['ann', 'secret', 'SCRAM-SHA-256'],
      ['bob', 'hidden', 'SCRAM-SHA-512'],
    ] as const) {
      const { token } = await secured.authenticate(user, password, mechanism);
      expect(await describe_(secured.caller('CLIENT_SASL', { authorization: `Bearer ${token}` }))).to.equal(
        'served',
      );
    }
    expect(await describe_(secured.caller())).to.equal(status.UNAUTHENTICATED);
    for (const wrong of ['Bearer ', 'Bearer x', `Bearer ${'a'.repeat(43)}`, 'Basic YTpi']) {
      const caller = secured.caller('CLIENT_SASL', { authorization: wrong });
      expect(await describe_(caller), wrong).to.equal(status.UNAUTHENTICATED);
    }
    expect(await statusOf(secured.caller().call(healthService.Check, { service: '' }))).to.equal('served');
    // A listener without authentication does not serve AuthService.
    const begin = { mechanism: 'SCRAM-SHA-256', clientFirst: Buffer.from('n,,n=ann,r=x') };
    expect(await statusOf(secured.admin.call(authService.StartAuthentication, begin))).to.equal(
      status.UNIMPLEMENTED,
    );
  });

  it('returns the same error for a wrong password, an unknown user and a wrong mechanism', async () => {
    await secured.createUser('ann', 'secret');
    const failures = await Promise.all([
      secured.authenticate('ann', 'Secret'),
      secured.authenticate('nobody', 'secret'),
      secured.authenticate('ann', 'secret', 'SCRAM-SHA-512'),
    ]);
    expect(failures.map(({ error }) => error)).to.deep.equal(Array(3).fill('SASL_AUTHENTICATION_FAILED'));
    const saltOf = ({ serverFirst }: { serverFirst: string }): string =>
      /,(s=[^,]+,i=\d+)$/.exec(serverFirst)![1]!;
    // An unknown user gets a salt with the length of real ones, and the same salt at every attempt.
    expect(saltOf(failures[1])).to.have.length(saltOf(failures[0]).length);
    expect(saltOf(await secured.authenticate('nobody', 'other'))).to.equal(saltOf(failures[1]));
    expect(saltOf(await secured.authenticate('anybody', 'other'))).to.not.equal(saltOf(failures[1]));
  });

  it('accepts each exchange once, and rejects invalid ones', async () => {
    await secured.createUser('ann', 'secret');
    const caller = secured.caller();
    const client = new ScramClient('SCRAM-SHA-256', 'ann', 'secret');
    const first = await caller.call(authService.StartAuthentication, {
      mechanism: 'SCRAM-SHA-256',
      clientFirst: client.first,
    });
    const clientFinal = await client.final(first.serverFirst);
    const finish = { exchangeId: first.exchangeId, clientFinal };
    expect((await caller.call(authService.FinishAuthentication, finish)).token).to.match(/^[\w-]{43}$/);
    expect((await caller.call(authService.FinishAuthentication, finish)).error?.name).to.equal(
      'ILLEGAL_SASL_STATE',
    );
    const unknown = { mechanism: 'PLAIN', clientFirst: Buffer.from('\0ann\0secret') };
    expect((await caller.call(authService.StartAuthentication, unknown)).error?.name).to.equal(
      'UNSUPPORTED_SASL_MECHANISM',
    );
    const noise = { mechanism: 'SCRAM-SHA-256', clientFirst: Buffer.from('hello') };
    expect((await caller.call(authService.StartAuthentication, noise)).error?.name).to.equal(
      'SASL_AUTHENTICATION_FAILED',
    );
  });

  it('blocks an address for a user after 30 failed attempts, but not for other users @extended', async () => {
    await secured.createUser('carl', 'secret');
    await secured.createUser('dora', 'secret');
    const caller = secured.caller();
    const client = new ScramClient('SCRAM-SHA-256', 'carl', 'secret');
    const begun = await caller.call(authService.StartAuthentication, {
      mechanism: 'SCRAM-SHA-256',
      clientFirst: client.first,
    });
    const failures: (string | undefined)[] = [];
    for (let tries = 0; tries < 31; tries++) failures.push((await secured.authenticate('carl', 'x')).error);
    expect(failures.slice(0, 30)).to.deep.equal(Array(30).fill('SASL_AUTHENTICATION_FAILED'));
    expect(failures.at(-1)).to.equal('THROTTLING_QUOTA_EXCEEDED');
    expect((await secured.authenticate('carl', 'secret')).error).to.equal('THROTTLING_QUOTA_EXCEEDED');
    // An exchange that was started before the block is rejected as well.
    const last = await caller.call(authService.FinishAuthentication, {
      exchangeId: begun.exchangeId,
      clientFinal: await client.final(begun.serverFirst),
    });
    expect(last.error?.name).to.equal('THROTTLING_QUOTA_EXCEEDED');
    // Failures with the old password do not block clients with a new one.
    await secured.createUser('carl', 'new secret');
    expect((await secured.authenticate('carl', 'new secret')).error).to.equal(undefined);
    expect(last.token).to.equal('');
    expect((await secured.authenticate('dora', 'secret')).error).to.equal(undefined);
    const noise = { mechanism: 'SCRAM-SHA-256', clientFirst: Buffer.from('hello') };
    expect((await caller.call(authService.StartAuthentication, noise)).error?.name).to.equal(
      'SASL_AUTHENTICATION_FAILED',
    );
  });

  it('gets no outdated token from a client that has lost its connection', async () => {
    await secured.createUser('returning', 'secret');
    const sockets: Socket[] = [];
    const proxy = createServer((socket) => {
      const upstream = connect(secured.broker.broker.ports.get('CLIENT_SASL')!, '127.0.0.1');
      for (const each of [socket, upstream]) sockets.push(each.on('error', () => undefined));
      socket.pipe(upstream).pipe(socket);
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    const login = { mechanism: 'SCRAM-SHA-256', user: 'returning', password: 'secret' } as const;
    const channel = new Channel(`127.0.0.1:${(proxy.address() as AddressInfo).port}`, { login });
    const call = () =>
      channel.unary(clusterService.DescribeCluster, { allowStale: true }).then(() => '', String);
    try {
      expect(await call()).to.equal('');
      for (const socket of sockets) socket.destroy();
      // Like a restart, a new credential ends the sessions.
      await secured.createUser('returning', 'secret');
      for (let error = await call(); error !== ''; error = await call())
        expect(error).to.not.include('the session has ended');
    } finally {
      channel.close();
      proxy.close();
      for (const socket of sockets) socket.destroy();
    }
  });

  it('closes sessions and streams when the password changes or is deleted @extended', async () => {
    const eve = await secured.as('eve');
    await secured.allow({
      resourceType: 'topic',
      resourceName: '*',
      principal: 'User:eve',
      operation: 'all',
    });
    const { path, requestSerialize, responseDeserialize } = logService.ProduceStream;
    const stream = eve.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    const ended = new Promise<ServiceError>((resolve) => stream.once('error', resolve));
    stream.write({ correlationId: 1, request: { partitions: [] } });
    await new Promise((resolve) => stream.once('data', resolve));
    expect(await describe_(eve)).to.equal('served');
    await secured.createUser('eve', 'another');
    expect(await describe_(eve)).to.equal(status.UNAUTHENTICATED);
    expect((await ended).code).to.equal(status.UNAVAILABLE);
    const { token } = await secured.authenticate('eve', 'another');
    const again = secured.caller('CLIENT_SASL', { authorization: `Bearer ${token}` });
    expect(await describe_(again)).to.equal('served');
    await secured.admin.call(securityService.AlterScramCredentials, {
      deletions: [{ user: 'eve', mechanism: 'SCRAM-SHA-256' }],
    });
    expect(await describe_(again)).to.equal(status.UNAUTHENTICATED);
    expect(await secured.authenticate('eve', 'another')).to.have.property(
      'error',
      'SASL_AUTHENTICATION_FAILED',
    );
  });

  it('resets the stream of a deleted user who does not read responses @extended', async () => {
    await secured.broker.createTopic('his');
    await secured.createUser('mallory', 'secret');
    await secured.allow(
      ...[
        {
          resourceType: 'topic',
          resourceName: 'his',
          principal: 'User:mallory',
          operation: 'write',
        } as const,
      ],
    );
    const { token } = await secured.authenticate('mallory', 'secret');
    // A window size of 0 prevents the broker from sending any data to this client.
    const settings = { initialWindowSize: 0 };
    const session = connectHttp2(`http://127.0.0.1:${secured.port('CLIENT_SASL')}`, { settings });
    const stream = session.request({
      ':method': 'POST',
      ':path': logService.ProduceStream.path,
      'content-type': 'application/grpc',
      authorization: `Bearer ${token}`,
    });
    stream.on('error', () => undefined);
    const send = (acks: 'ACKS_NONE' | 'ACKS_LEADER'): void => {
      const partitions = [{ topic: 'his', batches: batchOf(['x']) }];
      const message = logService.ProduceStream.requestSerialize({
        correlationId: 1,
        request: { acks, partitions },
      });
      const head = Buffer.alloc(5);
      head.writeUInt32BE(message.length, 1);
      if (!stream.destroyed) stream.write(Buffer.concat([head, message]));
    };
    const end = async (): Promise<number> => (await secured.broker.fetch({ topic: 'his' })).highWatermark;
    send('ACKS_LEADER');
    while ((await end()) < 1) await new Promise(setImmediate);
    await secured.admin.call(securityService.AlterScramCredentials, {
      deletions: [{ user: 'mallory', mechanism: 'SCRAM-SHA-256' }],
    });
    // The broker detects the deleted credential within a second and resets the stream within another one.
    await until(() => {
      send('ACKS_NONE');
      return stream.destroyed;
    });
    session.destroy();
  });

  it('requires clients to authenticate again after connections.max.reauth.ms', async () => {
    const brief = await SecuredBroker.start({ 'connections.max.reauth.ms': '300' });
    try {
      await brief.createUser('ann', 'secret');
      const ann = await withStoppedClock(async () => {
        const { token } = await brief.authenticate('ann', 'secret');
        const caller = brief.caller('CLIENT_SASL', { authorization: `Bearer ${token}` });
        expect(await describe_(caller)).to.equal('served');
        return caller;
      });
      await until(async () => (await describe_(ann)) !== 'served');
      expect(await describe_(ann)).to.equal(status.UNAUTHENTICATED);
    } finally {
      await brief.stop();
    }
  });

  it('closes only the streams that use the previous password when it is discarded', async () => {
    await secured.createUser('fay', 'old');
    await secured.allow({
      resourceType: 'topic',
      resourceName: '*',
      principal: 'User:fay',
      operation: 'all',
    });
    const name = { user: 'fay', mechanism: 'SCRAM-SHA-256' };
    const alter = async (
      request: Parameters<typeof securityService.AlterScramCredentials.requestSerialize>[0],
    ): Promise<(string | undefined)[]> => {
      const { results } = await secured.admin.call(securityService.AlterScramCredentials, request);
      return results.map(({ error }) => error?.name);
    };
    const described = await secured.admin.call(securityService.DescribeScramCredentials, {
      users: ['fay'],
      includeSalts: true,
    });
    const keys = await scramKeysOf('SCRAM-SHA-256', 'new', 4096, described.credentials[0]!.salt);
    const credential = { ...keys, ...name } as never;
    const rotated = await alter({
      rotations: [{ overlapMs: 60_000 }, { credential, overlapMs: 60_000 }],
      discardPrevious: [{ user: 'nobody', mechanism: 'SCRAM-SHA-256' }],
    });
    expect(rotated).to.deep.equal(['INVALID_REQUEST', undefined, 'RESOURCE_NOT_FOUND']);
    const { path, requestSerialize, responseDeserialize } = logService.ProduceStream;
    const streamWith = async (password: string) => {
      const { token } = await secured.authenticate('fay', password);
      const caller = secured.caller('CLIENT_SASL', { authorization: `Bearer ${token}` });
      const stream = caller.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
      const ended = new Promise<ServiceError>((resolve) => stream.once('error', resolve));
      const echo = async (): Promise<void> => {
        stream.write({ correlationId: 1, request: { partitions: [] } });
        await new Promise((resolve) => stream.once('data', resolve));
      };
      await echo();
      return { caller, ended, echo };
    };
    const [before, current] = [await streamWith('old'), await streamWith('new')];
    expect(await alter({ discardPrevious: [name] })).to.deep.equal([undefined]);
    expect(await describe_(before.caller)).to.equal(status.UNAUTHENTICATED);
    expect((await before.ended).code).to.equal(status.UNAVAILABLE);
    await current.echo();
    expect(await describe_(current.caller)).to.equal('served');
    expect((await secured.authenticate('fay', 'old')).error).to.equal('SASL_AUTHENTICATION_FAILED');
  });

  it('returns no keys, and salts only to principals that may alter the cluster', async () => {
    await secured.createUser('ann', 'secret');
    const { credentials } = await secured.admin.call(securityService.DescribeScramCredentials, {
      users: ['ann'],
    });
    const ann = { user: 'ann', mechanism: 'SCRAM-SHA-256', iterations: 4096, previousExpiresAtMs: 0 };
    expect(credentials).to.deep.equal([{ ...ann, salt: Buffer.alloc(0) }]);
    const reader = await secured.as('reader');
    await secured.allow({
      resourceType: 'cluster',
      resourceName: 'kafka-cluster',
      principal: 'User:reader',
      operation: 'describe',
    });
    const request = { users: ['ann'], includeSalts: true };
    const rejected = await reader.call(securityService.DescribeScramCredentials, request);
    expect(rejected.error?.name).to.equal('CLUSTER_AUTHORIZATION_FAILED');
    expect(rejected.credentials).to.deep.equal([]);
    const allowed = await secured.admin.call(securityService.DescribeScramCredentials, request);
    expect(allowed.credentials[0]!.salt).to.have.length(24);
  });
});
