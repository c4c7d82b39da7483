// Passwords and JWTs in the header `authorization`: from plain gRPC clients, through proxies, and from the
// client library and the command line.
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connectivityState, status, type ChannelCredentials, type ServiceError } from '@grpc/grpc-js';
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { clusterService, logService, securityService, tlsCredentials } from '@tidemark/grpc';
import { readTlsMaterial } from '@tidemark/net';
import { temporaryFolder, withStoppedClock } from '../../../packages/server/broker/test/harness.ts';
import { Issuer } from '../../../packages/server/broker/test/issuer.ts';
import { SecuredBroker, type TestCaller } from '../../../packages/server/broker/test/security-harness.ts';
import { until } from '../../eventually.ts';
import { Authority } from '../certificates.ts';
import { runInProcess } from '../start-server.ts';

const basic = (login: string) => ({ authorization: `Basic ${Buffer.from(login).toString('base64')}` });

/** Every failure must have an ErrorInfo. */
async function outcome(caller: TestCaller): Promise<string> {
  try {
    await caller.call(clusterService.DescribeCluster, { allowStale: true });
    return 'OK';
  } catch (error) {
    const { code, details, metadata } = error as ServiceError;
    expect(String(metadata.get('grpc-status-details-bin')[0])).to.contain('google.rpc.ErrorInfo');
    return `${status[code]} ${details}`;
  }
}

describe('the authorization header', () => {
  let folder: string;
  let authority: Authority;
  let issuer: Issuer;
  let secured: SecuredBroker;
  let tls: ChannelCredentials;
  let address: string;

  const overTls = (headers: Record<string, string>): TestCaller => secured.caller('CLIENT_TLS', headers, tls);
  const sign = (lifetimeS = 3_600) =>
    issuer.sign({ sub: 'root', exp: Math.ceil(Date.now() / 1000) + lifetimeS });
  const tokenConfig = () =>
    ({
      'security.protocol': 'SASL_SSL',
      'sasl.mechanism': 'OAUTHBEARER',
      'ssl.truststore.location': authority.file,
    }) as const;

  before(async () => {
    folder = temporaryFolder();
    authority = new Authority(folder, 'ca');
    issuer = await Issuer.create();
    writeFileSync(join(folder, 'jwks.json'), issuer.keySet);
    const { certificate, key } = authority.issue({ commonName: 'node', names: ['127.0.0.1'] });
    secured = await SecuredBroker.start({
      listeners: 'CLIENT://127.0.0.1:0,CLIENT_SASL://127.0.0.1:0,CLIENT_TLS://127.0.0.1:0',
      'listener.security.protocol.map': 'CLIENT_SASL:SASL_PLAINTEXT,CLIENT_TLS:SASL_SSL',
      'ssl.keystore.location': certificate,
      'ssl.keystore.key.location': key,
      'sasl.enabled.mechanisms': 'SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': `file://${folder}/jwks.json`,
      'sasl.oauthbearer.clock.skew.seconds': '0',
      'super.users': 'User:ANONYMOUS;User:root',
      'trusted.proxies': '10.0.0.0/8',
    });
    address = `127.0.0.1:${secured.port('CLIENT_TLS')}`;
    const material = readTlsMaterial({
      keystore: '',
      key: '',
      keyPassword: '',
      truststore: authority.file,
      versions: ['TLSv1.3'],
    });
    tls = tlsCredentials({ material: () => material, verifyHostname: true });
    await secured.createUser('ann', 'sé:cret');
    await secured.createUser('bob', 'secret', 'SCRAM-SHA-512');
  });
  after(async () => {
    await secured.stop();
    rmSync(folder, { recursive: true });
  });

  it('accepts the password of either SCRAM mechanism over TLS', async () => {
    expect(await outcome(overTls(basic('ann:sé:cret')))).to.equal('OK');
    expect(await outcome(overTls({ authorization: `basic ${btoa('bob:secret')}` }))).to.equal('OK');
  });

  it('does not reveal whether a user exists', async () => {
    const wrong = await outcome(overTls(basic('ann:wrong')));
    expect(wrong).to.match(/^UNAUTHENTICATED SASL_AUTHENTICATION_FAILED/);
    for (const user of ['eve', '\0']) expect(await outcome(overTls(basic(`${user}:wrong`)))).to.equal(wrong);
  });

  it('explains a missing or malformed header', async () => {
    expect(await outcome(overTls({}))).to.contain('authentication required');
    const logins = ['ann', ':secret', 'ann:', `ann:${'x'.repeat(5_000)}`];
    for (const headers of [{ authorization: 'Basic bob:secret' }, ...logins.map(basic)])
      expect(await outcome(overTls(headers))).to.match(/^UNAUTHENTICATED .* malformed/);
  });

  it('refuses a password without TLS, whatever the client claims', async () => {
    const caller = secured.caller('CLIENT_SASL', { ...basic('bob:secret'), 'x-forwarded-proto': 'https' });
    expect(await outcome(caller)).to.match(/^UNAUTHENTICATED .* only over TLS.* trusted\.proxies/);
  });

  it('ends the streams of a deleted user', async () => {
    await secured.createUser('carl', 'secret');
    const carl = overTls(basic('carl:secret'));
    const { path, requestSerialize, responseDeserialize } = logService.ProduceStream;
    const stream = carl.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    const ended = once(stream, 'error');
    stream.write({ correlationId: 1, request: { partitions: [] } });
    await once(stream, 'data');
    await secured.admin.call(securityService.AlterScramCredentials, {
      deletions: [{ user: 'carl', mechanism: 'SCRAM-SHA-256' }],
    });
    expect(await outcome(carl)).to.match(/^UNAUTHENTICATED/);
    expect((await ended)[0]).to.include({ code: status.UNAUTHENTICATED });
  });

  it('keeps a shared connection when one of its users is over the limit of a namespace @extended', async () => {
    const create = [
      'namespace',
      'create',
      'few',
      '--user',
      'dora',
      '--max-connections',
      '1',
      '--allow-anonymous',
    ];
    await secured.createUser('dora', 'secret');
    const { code, stderr } = await runInProcess([...create, '--brokers', `127.0.0.1:${secured.broker.port}`]);
    expect(code, stderr).to.equal(0);
    await outcome(overTls(basic('dora:secret')));
    const headers = basic('bob:secret');
    const shared = overTls(headers);
    expect(await outcome(shared)).to.equal('OK');
    Object.assign(headers, basic('dora:secret'));
    const own = overTls(headers);
    for (const caller of [shared, own]) expect(await outcome(caller)).to.match(/^RESOURCE_EXHAUSTED/);
    const isOpen = ({ client }: TestCaller): boolean =>
      client.getChannel().getConnectivityState(false) === connectivityState.READY;
    await until(() => !isOpen(own));
    expect(isOpen(shared)).to.equal(true);
  });

  it('tells the clients of a trusted proxy apart @extended', async () => {
    const behind = await SecuredBroker.start({ 'trusted.proxies': '127.0.0.1,10.0.0.0/8' });
    const from = (hosts: string, password: string, protocol = 'https'): Promise<string> =>
      outcome(
        behind.caller('CLIENT_SASL', {
          ...basic(`ann:${password}`),
          'x-forwarded-for': hosts,
          'x-forwarded-proto': protocol,
        }),
      );
    try {
      await behind.createUser('ann', 'secret');
      expect(await from('192.0.2.1', 'secret', 'http')).to.contain('only over TLS');
      await withStoppedClock(async () => {
        // The client has forged the first address, and the last one belongs to another proxy.
        for (let guess = 0; guess < 30; guess++)
          await from(`198.51.100.${guess}, 192.0.2.1, 10.0.0.1`, `${guess}`);
        expect(await from('192.0.2.1', 'secret')).to.match(/^RESOURCE_EXHAUSTED/);
        for (const hosts of ['192.0.2.2, 10.0.0.1', '2001:DB8::1', 'unknown'])
          expect(await from(hosts, 'secret')).to.equal('OK');
      });
    } finally {
      await behind.stop();
    }
  });

  it('carries the token of the command line from an option, a file or the environment @extended', async () => {
    const [token, file] = [await sign(), join(folder, 'token')];
    writeFileSync(file, `${token}\n`);
    const list = (args: string[], environment = {}) =>
      runInProcess(
        ['topic', 'list', '--brokers', address, '--tls-ca', authority.file, ...args],
        '',
        environment,
      );
    for (const { code, stderr } of [
      await list(['--token', token], { TIDEMARK_TOKEN_FILE: 'missing' }),
      await list(['--token-file', file]),
      await list([], { TIDEMARK_TOKEN: token }),
      await list([], { TIDEMARK_TOKEN_FILE: file }),
    ])
      expect(code, stderr).to.equal(0);
    const expired = await sign(-60);
    expect((await list(['--token', expired])).stderr)
      .to.match(/SASL_AUTHENTICATION_FAILED.*"exp"/)
      .and.not.contain(expired);
  });

  it('is not left out silently if the settings of a client are incomplete', () => {
    expect(() => new Admin({ brokers: [address], tokenProvider: sign })).to.throw('would not be sent');
    expect(() => new Admin({ brokers: [address], config: tokenConfig() })).to.throw('0 sources of a token');
  });

  it('lets the client library outlive its tokens @extended', async () => {
    const expiries: number[] = [];
    const tokenProvider = (): Promise<string> => {
      expiries.push(Date.now() + 4_000);
      return sign(3);
    };
    const tidemark = connect(address, { config: tokenConfig(), tokenProvider });
    const [topic, queue] = [tidemark.topic<number>('events'), tidemark.queue<number>('jobs')];
    const [sent, events, jobs]: [number[], number[], number[]] = [[], [], []];
    topic.process('group', ({ data }) => void events.push(data));
    queue.process(({ data }) => void jobs.push(data));
    try {
      do {
        const value = sent.push(sent.length + 1);
        await Promise.all([topic.send(value), queue.add(value)]);
        await until(() => events.includes(value) && jobs.includes(value));
      } while (Date.now() < expiries[0]! + 6_000);
      expect({ events, jobs }).to.deep.equal({ events: sent, jobs: sent });
    } finally {
      await tidemark.close();
    }
  });
});
