import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import type { ObjectStore } from '@tidemark/core';
import { CredentialCache } from '../src/credentials/credential-cache.ts';
import { FakeServer, KEYS, outcomeOf, type Settings } from './fake-server.ts';

/** These credentials expire so soon that each request loads new ones. */
const expiration = (): string => new Date(Date.now() + 1_000).toISOString();
const json = (Token: unknown): string =>
  JSON.stringify({ AccessKeyId: 'role', SecretAccessKey: 'hunter2', Token, Expiration: expiration() });

describe('credentials', () => {
  const { env } = process;
  let s3: FakeServer;
  let source: FakeServer;
  let tokenFile: string;
  let webIdentity: Settings;
  beforeEach(async () => {
    [s3, source] = await Promise.all([FakeServer.start(), FakeServer.start()]);
    tokenFile = join(await mkdtemp(join(tmpdir(), 'tidemark-token-')), 'token');
    await writeFile(tokenFile, 'first');
    webIdentity = {
      AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile,
      AWS_ROLE_ARN: 'arn',
      AWS_ENDPOINT_URL_STS: source.url,
    };
  });
  afterEach(async () => {
    process.env = env;
    s3.close();
    source.close();
    await rm(join(tokenFile, '..'), { recursive: true });
  });

  /** The SDK reads the variables of the process, and must not find the profiles of the developer. */
  function connectWithRole(variables: Settings): Promise<ObjectStore> {
    const HOME = join(tokenFile, '..');
    process.env = { HOME, AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true', ...variables };
    return s3.connect({}, variables);
  }

  /** The key and the session token of a request. */
  async function identityOf(store: ObjectStore): Promise<string> {
    await store.delete('key');
    const { authorization, 'x-amz-security-token': token = '-' } = s3.requests.at(-1)!.headers;
    return `${/Credential=([^/]+)/.exec(authorization!)![1]} ${String(token)}`;
  }

  it('come from the settings first, and then from the keys in the environment', async () => {
    const environment = { ...webIdentity, ...KEYS, AWS_SESSION_TOKEN: 'session' };
    const settings = {
      'remote.log.storage.s3.access.key.id': 'own',
      'remote.log.storage.s3.secret.access.key': 'x',
    };
    expect(await identityOf(await s3.connect(settings, environment))).to.equal('own -');
    expect(await identityOf(await s3.connect({}, environment))).to.equal('key-id session');
  });

  it('come from a web identity whose token rotates', async () => {
    source.handle = (_, response, body) => {
      const form = new URLSearchParams(body.toString());
      response.end(`<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
        <AccessKeyId>${form.get('RoleArn')}</AccessKeyId><SecretAccessKey>x</SecretAccessKey>
        <SessionToken>${form.get('WebIdentityToken')}</SessionToken><Expiration>${expiration()}</Expiration>
        </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`);
    };
    const store = await connectWithRole(webIdentity);
    expect(await identityOf(store)).to.equal('arn first');
    await writeFile(tokenFile, 'second');
    expect(await identityOf(store)).to.equal('arn second');
    source.respondWith(
      403,
      '<ErrorResponse><Error><Code>AccessDenied</Code><Message>second</Message></Error></ErrorResponse>',
    );
    expect(await outcomeOf(store.delete('key'))).to.match(
      /^rejected.*AccessDenied: \[hidden\].*trust policy/,
    );
    source.respondWith(400, '<ErrorResponse><Error><Code>Throttling</Code></Error></ErrorResponse>');
    expect(await outcomeOf(store.delete('key'))).to.match(/^unavailable.*Throttling/);
  });

  it('come from a container endpoint whose token rotates', async () => {
    source.handle = ({ headers }, response) => response.end(json(headers.authorization));
    const store = await connectWithRole({
      AWS_CONTAINER_CREDENTIALS_FULL_URI: source.url,
      AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: tokenFile,
    });
    expect(await identityOf(store)).to.equal('role first');
    await writeFile(tokenFile, 'second');
    expect(await identityOf(store)).to.equal('role second');
    source.respondWith(200, 'hunter2');
    expect(await outcomeOf(store.delete('key')))
      .to.match(/^unavailable/)
      .and.not.include('hunter2');
  });

  it('come from the instance metadata service, with a session', async () => {
    const responses: Settings = {
      'PUT /latest/api/token': 'session',
      'GET /latest/meta-data/iam/security-credentials/ session': 'broker\n',
      'GET /latest/meta-data/iam/security-credentials/broker session': json('instance'),
    };
    source.handle = ({ method, url, headers }, response) => {
      response.end(responses[[method, url, headers['x-aws-ec2-metadata-token']].join(' ').trim()]);
    };
    const store = await connectWithRole({ AWS_EC2_METADATA_SERVICE_ENDPOINT: source.url });
    expect(await identityOf(store)).to.equal('role instance');
    source.respondWith(404);
    expect(await outcomeOf(store.delete('key'))).to.match(/^unavailable.*access\.key\.id.*attach a role/);
  });

  it('are not loaded with incomplete or unsafe variables', async () => {
    for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_WEB_IDENTITY_TOKEN_FILE'])
      expect(await outcomeOf(s3.connect({}, { [name]: 'value' }))).to.include(name);
    const store = await connectWithRole({
      AWS_CONTAINER_CREDENTIALS_FULL_URI: source.url.replace('127.0.0.1', '0.0.0.0'),
    });
    expect(await outcomeOf(store.delete('key'))).to.include('no credentials');
    expect(source.requests).to.have.length(0);
  });

  it('do not come from the instance if the role of the pod fails', async () => {
    source.respondWith(403);
    for (const role of [webIdentity, { AWS_CONTAINER_CREDENTIALS_FULL_URI: source.url }]) {
      const store = await connectWithRole({ ...role, AWS_EC2_METADATA_SERVICE_ENDPOINT: s3.url });
      expect(await outcomeOf(store.delete('key'))).to.include('no credentials');
    }
    expect(s3.requests).to.have.length(0);
  });

  it('are given up with their connection if STS does not respond @extended', async () => {
    const closed = new Promise((resolve) => (source.handle = ({ socket }) => socket.on('close', resolve)));
    const store = await connectWithRole(webIdentity);
    expect(await outcomeOf(store.delete('key'))).to.match(/^unavailable.*no credentials/);
    await closed;
  });

  it('are refreshed before they expire, and outlast a short outage of their source', async () => {
    let minute = 0;
    let loads = 0;
    let isDown = false;
    const load = () => {
      loads++;
      const credentials = {
        accessKeyId: `of ${minute}`,
        secretAccessKey: '',
        expiration: new Date((minute + 60) * 60_000),
      };
      return isDown ? Promise.reject(new Error('down')) : Promise.resolve(credentials);
    };
    const cache = new CredentialCache({ name: 'a source', remedy: '', load }, () => minute * 60_000);
    const at = async (now: number): Promise<string> => {
      minute = now;
      const key = await Promise.all([cache.get(), cache.get()]).then(
        ([{ accessKeyId }]) => accessKeyId,
        () => 'none',
      );
      await setImmediate();
      return `${key}, ${loads}`;
    };
    expect([await at(0), await at(29), await at(30), await at(31)]).to.deep.equal([
      'of 0, 1',
      'of 0, 1',
      'of 0, 2',
      'of 30, 2',
    ]);
    isDown = true;
    expect([await at(70), await at(70), await at(89)]).to.deep.equal(['of 30, 3', 'of 30, 3', 'none, 4']);
    isDown = false;
    expect(await at(89)).to.equal('of 89, 5');
  });
});
