// Logins, permissions and limits of the console.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { Issuer } from '../../../packages/server/broker/test/issuer.ts';
import { until } from '../../eventually.ts';
import { needs } from '../../requirements.ts';
import { Authority } from '../certificates.ts';
import { startServer, type ServerProcess } from '../start-server.ts';
import { BROWSER, ConsoleBrowser } from './console-browser.ts';
import { ConsoleClient, expectResponse } from './console-client.ts';
import { testPermissions } from './permissions.ts';
import { sampleRequests } from './sample-requests.ts';

const LISTENERS = 'CLIENT://127.0.0.1:0,PEER://127.0.0.1:0,HTTP://127.0.0.1:0,CONSOLE://127.0.0.1:0';
const PASSWORD = 'classified: P@$$ #ü,=&+%20';

describe('the security of the console', () => {
  let folder: string;
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'tidemark-console-'));
  });
  after(() => rmSync(folder, { recursive: true }));

  describe('with a login', () => {
    let server: ServerProcess;
    let issuer: Issuer;
    let root: ConsoleClient;

    const visitor = () => new ConsoleClient(`http://${server.listeners.CONSOLE!}`);
    const auditOf = (user: string) =>
      server.log.filter((line) => line['audit'] === true && line['principal'] === `User:${user}`);

    async function cli(line: string, input?: string): Promise<string> {
      const { code, stdout, stderr } = await server.cli(line.split(' '), input);
      expect(code, stderr).to.equal(0);
      return stdout;
    }

    async function newUser(name: string): Promise<ConsoleClient> {
      await cli(`user create ${name} --mechanism SCRAM-SHA-512`, PASSWORD);
      const client = visitor();
      await expectResponse(client.login(name, PASSWORD), 200, `User:${name}`);
      return client;
    }

    before(async () => {
      issuer = await Issuer.create();
      writeFileSync(join(folder, 'jwks.json'), issuer.keySet);
      server = await startServer({
        settings: {
          listeners: LISTENERS,
          'listener.security.protocol.map': 'CONSOLE:SASL_PLAINTEXT',
          'sasl.enabled.mechanisms': 'SCRAM-SHA-512,OAUTHBEARER',
          'sasl.oauthbearer.jwks.endpoint.url': `file://${folder}/jwks.json`,
          'connection.failed.authentication.delay.ms': '0',
          'authorizer.class.name': 'StandardAuthorizer',
          'super.users': 'User:ANONYMOUS;User:root',
          'console.allowed.hosts': 'ops.example.com:8443,console.example.com:443',
          'flush.policy': 'os',
          'group.initial.rebalance.delay.ms': '0',
          'offsets.topic.num.partitions': '1',
          'transaction.state.log.num.partitions': '1',
          'share.coordinator.state.topic.num.partitions': '1',
        },
      });
      root = await newUser('root');
    });
    after(() => server.dispose());

    it('opens a shared link after the login, and returns to the login when the session ends @extended', async function () {
      needs(this, 'chromium', BROWSER !== undefined);
      await newUser('zoë');
      const ui = await ConsoleBrowser.start(server.listeners.CONSOLE!);
      const login = async (password: string): Promise<void> => {
        await ui.page.getByLabel('User', { exact: true }).fill('zoë');
        await ui.page.getByLabel('Password', { exact: true }).fill(password);
        await ui.page.keyboard.press('Enter');
      };
      try {
        await ui.page.goto(`${ui.url}#/clients`);
        await login('wrong');
        await ui.see('wrong user, password');
        await ui.audit('login');
        await login(PASSWORD);
        await ui.see('User:zoë may not describe the cluster');
        expect(await ui.page.getByText('The login has failed').count()).to.equal(0);
        expect((await ui.page.context().cookies())[0]).to.include({
          path: '/tools/tidemark/api',
          httpOnly: true,
          sameSite: 'Strict',
        });
        await cli('user create zoë --mechanism SCRAM-SHA-512', 'another');
        await ui.page.goto(`${ui.url}#/clients?filter=billing`);
        await ui.see('Your session has ended');
        await login('another');
        await ui.click('Log out');
        await ui.see('Log in as a user');
        expect(await ui.page.context().cookies()).to.deep.equal([]);
        expect(ui.problems).to.deep.equal([]);
      } finally {
        await ui.close();
      }
    });

    it('reveals nothing before the login, and limits guesses @extended', async () => {
      await newUser('guessed');
      expect((await visitor().get('session')).text).to.equal('{"loginMethods":["password","token"]}');
      const { text } = await visitor().login('unknown', 'wrong');
      for (let guess = 0; guess < 30; guess++)
        await expectResponse(visitor().login('guessed', `wrong ${guess}`), 401, text);
      await expectResponse(visitor().login('guessed', PASSWORD), 429);
    });

    it('rejects an empty password, and one of a disabled mechanism', async () => {
      await cli('user create root --mechanism SCRAM-SHA-256', 'outdated');
      await expectResponse(visitor().login('root', ''), 401);
      await expectResponse(visitor().login('root', 'outdated'), 401);
      await expectResponse(visitor().login('root', PASSWORD), 200);
    });

    it('accepts a token that is too large for a cookie, and explains a rejection', async () => {
      const client = visitor();
      const login = async (seconds: number, signer = issuer) => {
        const exp = Math.floor(Date.now() / 1_000) + seconds;
        return client.post('session', {
          method: 'token',
          token: await signer.sign({ sub: 'root', exp, groups: 'team '.repeat(2_000) }),
        });
      };
      await expectResponse(login(-3_600), 401, 'exp');
      await expectResponse(login(3_600, await Issuer.create()), 401, 'signature');
      await expectResponse(login(3_600), 200);
      await expectResponse(
        client.get('clients', { cookie: `proxy=${'a'.repeat(30_000)};${client.cookie}` }),
        200,
      );
    });

    it('ends a session at the logout, with its user, and after 50 newer ones @extended', async () => {
      const client = await newUser('leaver');
      const { cookie } = client;
      const finish = await client.beginPost('clients/close', { id: '1-a-1' });
      await client.send('DELETE', 'session');
      await expectResponse(client.get('clients', { cookie }), 401);
      await expectResponse(finish(), 401);
      await client.login('leaver', PASSWORD);
      for (let count = 0; count < 50; count++) await visitor().login('leaver', PASSWORD);
      await expectResponse(client.get('clients'), 401);
      await expectResponse(client.login('leaver', PASSWORD), 200);
      await cli('user delete leaver');
      await expectResponse(client.get('clients'), 401);
    });

    it('applies a change of ACLs to an open session, with the address of the connection', async () => {
      const client = await newUser('monitor');
      await cli('acl add --allow User:monitor --cluster --operation describe --host 192.0.2.1');
      await expectResponse(client.get('clients', { 'x-forwarded-for': '192.0.2.1' }), 403);
      await cli('acl add --allow User:monitor --cluster --operation describe --host 127.0.0.1');
      await expectResponse(client.get('clients'), 200);
    });

    it('rejects unknown hosts and other sites', async () => {
      for (const path of ['..', 'session', 'clients'])
        await expectResponse(root.get(path, { host: 'localhost.example.org' }), 403, 'HOST_NOT_ALLOWED');
      for (const origin of [
        'https://example.org',
        'http://127.0.0.1:3000',
        'https://ops.example.com',
        'null',
      ])
        await expectResponse(root.login('root', PASSWORD, { origin }), 403, 'ORIGIN_NOT_ALLOWED');
      for (const site of ['cross-site', 'same-site']) {
        await expectResponse(root.get('clients', { 'sec-fetch-site': site }), 403);
        await expectResponse(root.get('..', { 'sec-fetch-site': site }), 200);
      }
      await expectResponse(
        root.post('clients/close', { id: '1-a-1' }, { 'content-type': 'text/plain' }),
        415,
      );
      await expectResponse(root.get('clients/close?id=1-a-1'), 405);
    });

    it('accepts a listed proxy that replaces Host or changes its port', async () => {
      for (const headers of [
        { origin: 'https://ops.example.com:8443' },
        { origin: 'https://ops.example.com:8443', host: 'ops.example.com' },
        { origin: 'https://console.example.com', host: 'console.example.com:443' },
      ])
        expect((await root.login('root', PASSWORD, headers)).headers['set-cookie']?.[0]).to.match(
          /; Secure$/,
        );
    });

    it('sends a strict content security policy, and lets no data be cached', async () => {
      for (const path of ['..', '../missing', 'clients']) {
        const { headers } = await root.get(path);
        expect(headers['content-security-policy'])
          .to.match(/^default-src 'none'.*frame-ancestors 'none'/)
          .and.not.contain('unsafe');
        expect(headers).to.include({
          'x-content-type-options': 'nosniff',
          'cache-control': path === '..' ? 'no-cache' : 'no-store',
        });
      }
    });

    it('limits the size of requests, and the running requests of a user', async () => {
      await expectResponse(visitor().login('root', 'a'.repeat(40_000)), 413);
      await expectResponse(root.post('clients/close', { id: 'a'.repeat(2 ** 21) }), 413);
      await expectResponse(root.get('clients?pagesize=1'), 400, 'pagesize');
      const client = await newUser('busy');
      const running = await Promise.all(
        Array.from({ length: 16 }, () => client.beginPost('clients/close', { id: '1-a-1' })),
      );
      await expectResponse(client.get('clients'), 429);
      await expectResponse(root.get('clients'), 200);
      await Promise.all(running.map((finish) => finish()));
      await expectResponse(client.get('clients'), 403);
      expect(server.stderr).to.not.contain('MaxListenersExceededWarning');
    });

    it('logs every attempted change with its user, however many there are', async () => {
      const client = await newUser('audited');
      for (let count = 0; count < 20; count++) await client.post('clients/close', { id: `1-a-${count}` });
      await client.post('clients/close', { id: 'a'.repeat(30_000) });
      await until(() => auditOf('audited').length === 1 + 2 * 21);
      const [, attempt, failure] = auditOf('audited');
      expect(attempt).to.deep.include({
        host: '127.0.0.1',
        action: 'clients/close',
        target: { id: '1-a-0' },
      });
      expect(failure).to.include({ error: 'CLUSTER_AUTHORIZATION_FAILED' });
      expect(JSON.stringify(auditOf('audited').at(-1))).to.have.length.below(1_000);
      expect(JSON.stringify(server.log))
        .to.not.contain(PASSWORD)
        .and.not.contain(client.cookie.split('=')[1]);
    });

    it('requires it for every endpoint', async () => {
      for (const { method, path, body } of await sampleRequests(root))
        await expectResponse(visitor().send(method, path, body), 401, 'LOGIN_REQUIRED');
    });

    describe('and few permissions @extended', () => testPermissions({ server: () => server, cli, newUser }));
  });

  describe('with certificates, in read-only mode @extended', () => {
    let server: ServerProcess;
    let authority: Authority;

    function holder(commonName?: string): ConsoleClient {
      const identity = commonName === undefined ? undefined : authority.issue({ commonName });
      return new ConsoleClient(`https://${server.listeners.CONSOLE!}`, {
        ca: readFileSync(authority.file),
        ...(identity && { cert: readFileSync(identity.certificate), key: readFileSync(identity.key) }),
      });
    }

    before(async () => {
      authority = new Authority(folder, 'authority');
      const { certificate, key } = authority.issue({ commonName: 'node', names: ['127.0.0.1'] });
      server = await startServer({
        settings: {
          listeners: LISTENERS,
          'advertised.listeners': 'CONSOLE://broker1.example.com:8443',
          'listener.security.protocol.map': 'CLIENT:SSL,PEER:SSL,CONSOLE:SSL',
          'ssl.keystore.location': certificate,
          'ssl.keystore.key.location': key,
          'ssl.truststore.location': authority.file,
          'ssl.client.auth': 'required',
          'ssl.principal.mapping.rules': 'RULE:^CN=([a-z]+),.*$/$1/',
          'node.principals': 'User:node',
          'authorizer.class.name': 'StandardAuthorizer',
          'super.users': 'User:root',
          'console.read.only': 'true',
        },
      });
    });
    after(() => server.dispose());

    it('logs the advertised URL', () =>
      until(() => server.stderr.includes('https://broker1.example.com:8443/')));

    it('has the permissions of the certificate', async () => {
      await expectResponse(holder('root').get('clients'), 200);
      await expectResponse(holder('ann').get('clients'), 403, 'User:ann');
      await expectResponse(holder('UNMAPPED').get('clients'), 401);
      await expectResponse(holder('ann').login('root', PASSWORD), 400);
      for (const client of [holder(), new ConsoleClient(`http://${server.listeners.CONSOLE!}`)])
        expect(await client.get('session').catch(() => 'rejected')).to.equal('rejected');
    });

    it('rejects every change, even of a super user', async () => {
      const root = holder('root');
      for (const { method, path, body } of await sampleRequests(root))
        if (method === 'POST') await expectResponse(root.post(path, body!), 403, 'READ_ONLY');
    });
  });
});
