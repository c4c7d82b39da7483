import { readFileSync, rmSync } from 'node:fs';
import { expect } from 'chai';
import { adminService, CLIENT_ID_HEADER, methodSchemas, securityService } from '@tidemark/grpc';
import { temporaryFolder } from '../../../packages/server/broker/test/harness.ts';
import { SecuredBroker } from '../../../packages/server/broker/test/security-harness.ts';
import { ROUTES } from '../../../packages/server/http/src/routes/router.ts';
import { Authority } from '../certificates.ts';
import { nextEvent, recordsOf } from './http-broker.ts';
import { HTTP_ENABLED, HTTP_VERSIONS, HttpClient, type HttpClientOptions } from './http-client.ts';

const ORDERS = '/v1/topics/orders/records';
const basic = (user: string, password = 'secret') => ({
  authorization: `Basic ${btoa(`${user}:${password}`)}`,
});

describe('the HTTP API of a secure broker', () => {
  const clients: HttpClient[] = [];
  let folder: string;
  let authority: Authority;
  let secured: SecuredBroker;
  let root: HttpClient;

  function clientOf(listener: string, options: HttpClientOptions = {}): HttpClient {
    clients.push(new HttpClient(`127.0.0.1:${secured.port(listener)}`, options));
    return clients.at(-1)!;
  }
  const trusting = () => ({ ca: readFileSync(authority.file, 'utf8') });

  async function login(user: string, options: HttpClientOptions = {}): Promise<HttpClient> {
    await secured.createUser(user, 'secret');
    return clientOf('CLIENT_TLS', { tls: trusting(), headers: basic(user), ...options });
  }
  const allow = (user: string, operation: 'read' | 'write', resourceName: string) =>
    secured.allow({ principal: `User:${user}`, operation, resourceType: 'topic', resourceName });
  const endOffset = async (topic: string) => (await secured.broker.endOffset({ topic })).offset;

  before(async () => {
    folder = temporaryFolder();
    authority = new Authority(folder, 'ca');
    const { certificate, key } = authority.issue({ commonName: 'node', names: ['127.0.0.1', 'any.example'] });
    secured = await SecuredBroker.start({
      ...HTTP_ENABLED,
      listeners: ['CLIENT', 'CLIENT_SASL', 'CLIENT_TLS', 'CLIENT_MTLS']
        .map((name) => `${name}://127.0.0.1:0`)
        .join(),
      'listener.security.protocol.map': 'CLIENT_SASL:SASL_PLAINTEXT,CLIENT_TLS:SASL_SSL,CLIENT_MTLS:SSL',
      'listener.name.client_mtls.ssl.client.auth': 'required',
      'ssl.keystore.location': certificate,
      'ssl.keystore.key.location': key,
      'ssl.truststore.location': authority.file,
      'ssl.principal.mapping.rules': 'RULE:^.*CN=([^,]+).*$/$1/',
      'num.partitions': '1',
    });
    root = clientOf('CLIENT');
    await secured.broker.createTopic('orders');
    await root.post('/v1/queues/mails/jobs?id=a', '"private"');
  });
  after(async () => {
    for (const client of clients) client.close();
    await secured.stop();
    rmSync(folder, { recursive: true });
  });

  const shortPaths = ROUTES.map(({ method, path }) => ({
    path: path.replace('{topic}', 'orders').replace('{queue}', 'mails').replace('{id}', 'a'),
    request: method === 'POST' ? { body: '1' } : {},
  }));

  it('needs a login for every path', async () => {
    const anonymous = clientOf('CLIENT_TLS', { tls: trusting() });
    const calls = methodSchemas()
      .filter(({ path, responseStream }) => path.startsWith('/tidemark.v1.') && !responseStream)
      .map(({ path }) => ({
        path,
        request: { body: '{}', headers: { 'content-type': 'application/json' } },
      }));
    for (const { path, request } of [...shortPaths, ...calls]) {
      const { status, headers } = await anonymous.request(path, request);
      expect([status, headers['www-authenticate']?.slice(0, 5)], path).to.deep.equal([401, 'Basic']);
    }
    await secured.createUser('known', 'secret');
    expect((await anonymous.post(ORDERS, '1', basic('known', 'wrong'))).status).to.equal(401);
    expect((await anonymous.post(`${ORDERS}?access_token=t`, '1')).status).to.equal(400);
  });

  it('needs an ACL for every short path, and for calls', async () => {
    const stranger = await login('stranger');
    const before = await endOffset('orders');
    for (const { path, request } of [
      ...shortPaths,
      { path: '/v1/queues/mails/jobs/a?wait=5m', request: {} },
    ]) {
      const { status, json } = await stranger.request(path, request);
      expect([status, json.name], path).to.deep.equal([403, 'TOPIC_AUTHORIZATION_FAILED']);
    }
    expect((await stranger.call('AdminService/DeleteTopic', { topic: 'orders' })).status).to.equal(403);
    expect((await stranger.call('AdminService/ListTopics', {})).json.topics).to.deep.equal([]);
    expect(await endOffset('orders')).to.equal(before);
  });

  for (const version of HTTP_VERSIONS) {
    it(`takes a password over TLS and ${version}, for each request of a connection`, async () => {
      const user = `writer-${version.at(-1)}`;
      const writer = await login(user, { version });
      await allow(user, 'write', 'orders');
      expect(
        (await writer.post(ORDERS, Buffer.alloc(300_000, 'x'), { host: 'any.example' })).status,
      ).to.equal(200);
      expect((await writer.post(ORDERS, '1', { authorization: 'Bearer none' })).status).to.equal(401);
      expect((await writer.post(ORDERS, '1', { origin: 'https://other.example' })).status).to.equal(403);
      expect((await writer.request(ORDERS)).status).to.equal(403);
      await allow(user, 'read', 'orders');
      expect(recordsOf(await writer.allEvents(ORDERS)).at(-1)!.value).to.have.length(300_000);
    });
  }

  it('takes a token without TLS, but no password', async () => {
    await secured.createUser('plain', 'secret');
    await allow('plain', 'write', 'orders');
    const { token } = await secured.authenticate('plain', 'secret');
    const http = clientOf('CLIENT_SASL');
    expect((await http.post(ORDERS, '1', { authorization: `Bearer ${token}` })).status).to.equal(200);
    const forged = { ...basic('plain'), 'x-forwarded-proto': 'https' };
    expect((await http.post(ORDERS, '1', forged)).json.message).to.contain('only over TLS');
  });

  it('takes the principal of a client certificate', async () => {
    const { certificate, key } = authority.issue({ commonName: 'billing' });
    const tls = { ...trusting(), cert: readFileSync(certificate, 'utf8'), key: readFileSync(key, 'utf8') };
    const http = clientOf('CLIENT_MTLS', { tls });
    expect((await http.post(ORDERS, '1')).status).to.equal(403);
    await allow('billing', 'write', 'orders');
    expect((await http.post(ORDERS, '1')).status).to.equal(200);
  });

  it('ends the event stream of a user who is deleted @extended', async () => {
    const reader = await login('leaver');
    await allow('leaver', 'read', 'orders');
    const events = reader.events(`${ORDERS}?follow=true&start=latest`);
    await nextEvent(events, 'caught_up');
    await secured.admin.call(securityService.AlterScramCredentials, {
      deletions: [{ user: 'leaver', mechanism: 'SCRAM-SHA-256' } as never],
    });
    expect((await nextEvent(events, 'error')).data.code).to.equal('unauthenticated');
    expect((await reader.request(ORDERS)).status).to.equal(401);
  });

  it('refuses a write over a quota with 429, and stores exactly the others', async () => {
    await secured.broker.createTopic('limited');
    await secured.admin.call(securityService.AlterClientQuotas, {
      alterations: [
        { entity: { clientId: 'greedy' }, changes: [{ name: 'producer_byte_rate', value: 1_024 }] },
      ],
    });
    const write = (clientId: string) =>
      root.post('/v1/topics/limited/records', 'x'.repeat(900_000), { [CLIENT_ID_HEADER]: clientId });
    let storedCount = 0;
    let response = await write('greedy');
    for (; response.status === 200; response = await write('greedy')) storedCount += 1;
    expect([response.status, response.json.name]).to.deep.equal([429, 'THROTTLING_QUOTA_EXCEEDED']);
    expect(Number(response.headers['retry-after'])).to.be.above(30);
    expect(await endOffset('limited')).to.equal(storedCount);
    expect((await write('modest')).status).to.equal(200);
  });

  it('lists its connections with their protocol', async () => {
    await clientOf('CLIENT').post(ORDERS, '1', { 'user-agent': 'curl/8.0', [CLIENT_ID_HEADER]: 'script' });
    const { connections } = await secured.admin.call(adminService.ListConnections, {});
    expect(connections.find(({ clientId }) => clientId === 'script')).to.include({ protocol: 'http' });
  });
});
