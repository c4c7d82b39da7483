// The real curl uses the HTTP API, with each way to choose the version of HTTP.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { freePorts } from '@tidemark/launcher';
import { needs } from '../../requirements.ts';
import { Authority } from '../certificates.ts';
import { startServer, type ServerProcess } from '../start-server.ts';
import { curl, hasCurl, runFirstCommands } from './curl-commands.ts';
import { HTTP_ENABLED, type Json } from './http-client.ts';

const PASSWORD = 'only-for-this-test';
/** curl announces a body above 1 MiB with `Expect: 100-continue`. */
const LARGE_BYTES = 2_000_000;

describe('curl @extended', () => {
  const reservation = new AbortController();
  let folder: string | undefined;
  let server: ServerProcess | undefined;
  let plainUrl: string;
  let tlsUrl: string;
  let trust: string[];

  const file = (name: string, content: string | Buffer): string => {
    writeFileSync(join(folder!, name), content);
    return join(folder!, name);
  };

  before(async function () {
    needs(this, 'curl', hasCurl());
    folder = mkdtempSync(join(tmpdir(), 'tidemark-curl-'));
    const authority = new Authority(folder, 'authority');
    const { certificate, key } = authority.issue({ commonName: 'node', names: ['127.0.0.1'] });
    const [plain, tls] = await freePorts(2, reservation.signal);
    [plainUrl, tlsUrl] = [`http://127.0.0.1:${plain}`, `https://127.0.0.1:${tls}`];
    trust = ['--cacert', authority.file];
    server = await startServer({
      settings: {
        ...HTTP_ENABLED,
        listeners: `CLIENT://127.0.0.1:${plain},CLIENT_TLS://127.0.0.1:${tls}`,
        'listener.security.protocol.map': 'CLIENT_TLS:SASL_SSL',
        'ssl.keystore.location': certificate,
        'ssl.keystore.key.location': key,
      },
    });
    for (const args of [
      ['user', 'create', 'ann', '--password-file', file('password', PASSWORD)],
      ['topic', 'create', 'files', '--set', `max.message.bytes=${2 * LARGE_BYTES}`],
    ]) {
      const { code, stderr } = await server.cli(args);
      expect(code, stderr).to.equal(0);
    }
  });

  after(async () => {
    await server?.dispose();
    reservation.abort();
    if (folder !== undefined) rmSync(folder, { recursive: true });
  });

  const ways = [
    { title: 'without options', options: [], version: '1.1' },
    // Without TLS, this option only offers an upgrade, which RFC 9113 has removed.
    { title: 'with --http2', options: ['--http2'], version: '1.1' },
    { title: 'with --http2-prior-knowledge', options: ['--http2-prior-knowledge'], version: '2' },
    { title: 'with TLS and a password', options: [], version: '2', isSecure: true },
    { title: 'with TLS and --http1.1', options: ['--http1.1'], version: '1.1', isSecure: true },
    { title: 'with TLS and --no-alpn', options: ['--no-alpn'], version: '1.1', isSecure: true },
  ];
  for (const [index, { title, options, version, isSecure = false }] of ways.entries()) {
    it(`writes and follows records, and awaits a job, ${title}`, async () => {
      const versions = await runFirstCommands({
        url: isSecure ? tlsUrl : plainUrl,
        broker: server!.address,
        options: isSecure ? [...options, ...trust, '--user', `ann:${PASSWORD}`] : options,
        suffix: `-${index}`,
      });
      expect(versions).to.deep.equal([version]);
    });
  }

  it('gets 401 without the right password, and finds the kind of login with --anyauth', async () => {
    const write = (...login: string[]) =>
      curl(...trust, ...login, `${tlsUrl}/v1/topics/files/records`, '-d', 'a');
    expect((await write()).status).to.equal(401);
    expect((await write('--user', 'ann:wrong')).status).to.equal(401);
    expect((await write('--anyauth', '--user', `ann:${PASSWORD}`)).status).to.equal(200);
  });

  describe('with a large body', () => {
    // By default, curl sends the body after a second, also without the broker's consent.
    const upload = (path: string, ...options: string[]) =>
      curl(
        '--verbose',
        '--expect100-timeout',
        '600',
        ...options,
        plainUrl + path,
        '--data-binary',
        `@${file('large', Buffer.alloc(LARGE_BYTES))}`,
      );

    for (const options of [
      [],
      ['--http2'],
      ['-H', 'Transfer-Encoding: chunked'],
      ['--http2-prior-knowledge', '-H', 'Expect: 100-continue'],
    ]) {
      it(`gets 100 Continue, and then 200 (${options.join(' ') || 'no options'})`, async () => {
        const { status, body, stderr } = await upload('/v1/topics/files/records', ...options);
        expect(status, body).to.equal(200);
        expect(stderr).to.match(/^< HTTP\/[\d.]+ 100/m);
      });
    }

    it('sends no byte of it if the request is rejected for its URL', async () => {
      const { status, uploadedBytes, body } = await upload('/v1/topics/files/records?colour=red');
      expect({ status, uploadedBytes }).to.deep.equal({ status: 400, uploadedBytes: 0 });
      expect(body).to.include('colour');
    });

    it('gets the error although it is still sending', async () => {
      for (const options of [['-H', 'Expect:'], ['--http2-prior-knowledge']]) {
        const { status, body } = await upload(
          '/tidemark.v1.AdminService/ListTopics',
          ...options,
          '-H',
          'Content-Type: application/json',
        );
        expect([status, (JSON.parse(body) as Json).name]).to.deep.equal([413, 'MESSAGE_TOO_LARGE']);
      }
    });
  });
});
