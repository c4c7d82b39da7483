import { expect } from 'chai';
import { HTTP_VERSIONS, type HttpClient } from '../../../../test/integration/http/http-client.ts';
import { RECORDS, TestListener } from './test-listener.ts';

for (const version of HTTP_VERSIONS) {
  describe(`web pages that use the HTTP API over ${version}`, () => {
    let server: TestListener;
    let client: HttpClient;
    beforeEach(async () => {
      server = await TestListener.start({
        allowedOrigins: ['https://Shop.example:443/'],
        ownHosts: ['node1'],
      });
      client = server.client({ version });
    });
    afterEach(() => server.stop());

    it('are refused before any handler if they have another origin or name', async () => {
      const others = [
        { origin: 'https://other.example' },
        { origin: 'http://shop.example' },
        { origin: 'https://shop.example.other.example' },
        { origin: 'http://127.0.0.1:1' },
        { origin: 'null' },
        { 'sec-fetch-site': 'cross-site' },
        { 'sec-fetch-site': 'same-site' },
        { host: 'other.example' },
        { host: 'other.example', origin: 'http://other.example', 'sec-fetch-site': 'same-origin' },
        { host: 'other.example', origin: 'https://shop.example' },
      ];
      for (const headers of others) {
        for (const method of ['GET', 'POST', 'OPTIONS']) {
          const response = await client.request(RECORDS, {
            method,
            headers,
            ...(method === 'POST' && { body: 'a' }),
          });
          expect(response.status, JSON.stringify(headers)).to.equal(403);
          expect(response.json.message).to.contain('client.http.allowed.origins');
          expect(response.headers).not.to.have.property('access-control-allow-origin');
        }
      }
      expect([server.writes, server.reads]).to.deep.equal([[], []]);
    });

    it('are served under a known name, also from a proxy that serves their page', async () => {
      for (const host of [
        'node1:9290',
        'NODE1',
        'localhost:8080',
        '[::1]:9290',
        '10.0.0.1',
        'shop.example',
      ]) {
        expect((await client.post(RECORDS, 'a', { host })).status, host).to.equal(200);
        expect((await client.post(RECORDS, 'a', { host, origin: `http://${host}` })).status, host).to.equal(
          200,
        );
      }
    });

    it('can read every response if their origin is listed', async () => {
      const origin = { origin: 'https://shop.example', 'sec-fetch-site': 'cross-site' };
      const asked = { ...origin, 'access-control-request-headers': 'content-type,idempotency-key' };
      const responses = [
        await client.request(RECORDS, { method: 'OPTIONS', headers: asked }),
        await client.post(RECORDS, 'a', origin),
        await client.post(`${RECORDS}?kee=1`, 'a', origin),
      ];
      expect(responses.map(({ status }) => status)).to.deep.equal([204, 200, 400]);
      for (const { headers } of responses)
        expect(headers['access-control-allow-origin']).to.equal(origin.origin);
      expect(responses[0]!.headers['access-control-allow-headers']).to.equal('content-type,idempotency-key');
    });
  });
}
