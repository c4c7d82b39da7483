// The files of `tidemark cluster init` and the commands that change them. `make suite NAME=hosts` runs them.
import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { parse } from 'yaml';
import { Interruption, runCommandLine } from '@tidemark/cli';
import {
  brokerConfigs,
  brokerListeners,
  describeProblems,
  isTls,
  listenerProtocol,
  matchesPrincipal,
  parsePrincipals,
  requiresAuthentication,
  resolveConfig,
} from '@tidemark/config';
import { FakeServer, KEYS } from '../../../packages/server/object-store/test/fake-server.ts';
import { Authority, type CertificateSpec } from '../certificates.ts';

interface Compose {
  name: string;
  services: { node: { image: string; environment: Record<string, string | number>; ports: string[] } };
}

describe('the files of a cluster on several hosts', () => {
  let root: string;
  let folder: string;
  before(() => (root = fs.mkdtempSync(join(tmpdir(), 'tidemark-setup-'))));
  beforeEach(() => (folder = fs.mkdtempSync(join(root, 'cluster-'))));
  after(() => fs.rmSync(root, { recursive: true }));

  const read = (file: string): string => fs.readFileSync(join(folder, file), 'utf8');
  const compose = (host: string) => parse(read(`hosts/${host}/compose.yaml`)) as Compose;
  const certificate = (host: string) => new X509Certificate(read(`hosts/${host}/tls/node.crt`));
  const snapshot = (): Record<string, string> =>
    Object.fromEntries(
      fs
        .readdirSync(folder, { recursive: true, encoding: 'utf8' })
        .filter((file) => fs.statSync(join(folder, file)).isFile())
        .map((file) => [file, read(file)]),
    );

  function config(host: string) {
    const variables = Object.entries(compose(host).services.node.environment);
    const environment = Object.fromEntries(variables.map(([name, value]) => [name, String(value)]));
    const readSecretFile = (path: string) => read(path.replace('/run', `hosts/${host}`));
    const resolved = resolveConfig(brokerConfigs, { environment, readSecretFile });
    return resolved.ok ? resolved.config : expect.fail(describeProblems(resolved.problems));
  }

  async function cluster(line: string, expectedCode = 0, environment = {}): Promise<string> {
    const output = new PassThrough();
    const io = { stdin: new PassThrough().end(), stdout: output, stderr: output, environment };
    const code = await runCommandLine(
      ['cluster', ...line.split(' '), '--dir', folder],
      io,
      new Interruption(),
    );
    const printed = await text(output.end());
    expect(code, printed).to.equal(expectedCode);
    return printed;
  }

  async function expectRefused(line: string, message: string, code = 2, environment = {}): Promise<void> {
    const before = snapshot();
    expect(await cluster(line, code, environment)).to.contain(message);
    expect(snapshot()).to.deep.equal(before);
  }

  it('name the image in which the command runs', async () => {
    await cluster('init --hosts a,b,c', 0, { IMAGE_OF_TIDEMARK: 'example.com/tidemark:1' });
    expect(compose('b').services.node.image).to.equal('example.com/tidemark:1');
  });

  it('require TLS and a login on every port that other machines reach', async () => {
    await cluster('init --hosts a,b,c');
    const settings = config('b');
    const open = brokerListeners(settings).filter(
      ({ name }) => !isTls(listenerProtocol(settings, name)) || !requiresAuthentication(settings, name),
    );
    expect(open.map(({ port }) => port)).to.deep.equal([9292]);
    expect(compose('b').services.node.ports.find((port) => port.endsWith(':9292'))).to.contain('127.0.0.1');
    expect(settings.get('authorizer.class.name')).to.equal('StandardAuthorizer');
    expect(settings.get('cluster.id')).to.equal(config('c').get('cluster.id'));
  });

  it('serve the HTTP API only after the operator has added its setting', async () => {
    await cluster('init --hosts a,b,c');
    expect(config('c').get('client.http.enable')).to.equal(false);
    const edited = read('hosts/c/compose.yaml').replace(
      'environment:',
      "$&\n      TIDEMARK_CLIENT_HTTP_ENABLE: 'true'",
    );
    fs.writeFileSync(join(folder, 'hosts/c/compose.yaml'), edited);
    await cluster('add-host d');
    for (const host of ['c', 'd']) expect(config(host).get('client.http.enable'), host).to.equal(true);
  });

  it('are private, and give a host no key but its own', async () => {
    await cluster('init --hosts a,b,c');
    const files = Object.keys(snapshot()).filter(
      (file) => file !== 'ca.pem' && !file.startsWith('prometheus/'),
    );
    for (const file of files) expect(fs.statSync(join(folder, file)).mode & 0o077, file).to.equal(0);
    const keys = files.filter((file) => read(file).includes('PRIVATE KEY'));
    expect(keys.filter((file) => file.startsWith('hosts/a/'))).to.deep.equal(['hosts/a/tls/node.key']);
    expect(new Set(keys.map(read)).size).to.equal(5);
  });

  it('are not overwritten, or written for hosts that cannot work @extended', async () => {
    await expectRefused('init --hosts a,b', 'needs 3 hosts');
    await expectRefused('init --hosts a,b,A', 'already a host');
    await expectRefused('init --hosts a,b,127.0.0.1', 'cannot reach');
    for (const name of ['../c', 'c:9290', '-c', '10.0.0.256', ''])
      await expectRefused(`init --hosts a,b,${name}`, 'neither');
    expect(await cluster('init --hosts a,b,c', 2, { KAFKA_LOG_DIR: folder })).to.contain('-w /work');
    await expectRefused('add-host d', 'no hosts');
    await cluster('init --hosts a,b,c');
    await expectRefused('init --hosts d,e,f', 'already exists');
    await expectRefused('add-host c', 'already a host');
    await expectRefused('replace-host d e', 'a, b, c');
  });

  it('pass edited settings on to new hosts, but the rack only to a successor @extended', async () => {
    await cluster('init --hosts a,b,c --alt-names proxy');
    const added = '$&\n      TIDEMARK_NUM_PARTITIONS: 7\n      TIDEMARK_BROKER_RACK: east';
    fs.writeFileSync(
      join(folder, 'hosts/c/compose.yaml'),
      read('hosts/c/compose.yaml').replace('environment:', added),
    );
    const { name } = compose('c');
    await cluster('replace-host c 10.0.0.4');
    await cluster('add-host e');

    const names = [
      'node.id',
      'process.roles',
      'broker.rack',
      'num.partitions',
      'controller.quorum.voters',
    ] as const;
    const values = (host: string) => names.map((each) => String(config(host).get(each)));
    const voters = '1@a:9291,2@b:9291,3@10.0.0.4:9291';
    expect(values('10.0.0.4')).to.deep.equal(['3', 'broker,controller', 'east', '7', voters]);
    expect(values('e')).to.deep.equal(['4', 'broker', '', '7', voters]);
    expect(config('e').get('advertised.listeners')).to.contain('PEER://e:9291');
    expect(compose('10.0.0.4').name).not.to.equal(name);
    expect(certificate('10.0.0.4').subjectAltName).to.equal('IP Address:10.0.0.4, DNS:proxy');
    expect(read('tidemark.profile')).to.contain('=a:9294,b:9294,10.0.0.4:9294,e:9294\n');
  });

  it('name the current voters on all hosts, because a node with a new disk knows no others @extended', async () => {
    await cluster('init --hosts a,b,c');
    const before = read('hosts/a/compose.yaml');
    await cluster('replace-host b d');
    await cluster('replace-host c e');
    expect(read('hosts/a/compose.yaml')).to.equal(before.replace('@b:', '@d:').replace('@c:', '@e:'));
    expect(Object.values(snapshot())).to.include(before);
  });

  it('keep the names, the authority and the old files when certificates are renewed @extended', async () => {
    await cluster('init --hosts a,b,c --alt-names 10.0.0.9 --days 1');
    const before = snapshot();
    const authority = new X509Certificate(read('ca.pem'));
    await cluster('renew-certificates --days 99999');
    expect(certificate('a').subjectAltName).to.equal('DNS:a, IP Address:10.0.0.9');
    expect(certificate('a').verify(authority.publicKey)).to.equal(true);
    expect(certificate('a').validTo).to.equal(authority.validTo);
    expect(read('admin.key')).not.to.equal(before['admin.key']);

    await expectRefused('renew-certificates --new-authority', 'add -y');
    await cluster('renew-certificates --new-authority -y');
    expect(certificate('a').verify(authority.publicKey)).to.equal(false);
    expect(Object.values(snapshot())).to.include.members(Object.values(before));
    fs.writeFileSync(join(folder, 'ca.key'), before['ca.key']!);
    await expectRefused('add-host d', 'does not match its key');
  });

  it('take the certificates of the operator only if the nodes will accept them @extended', async () => {
    const own = fs.mkdtempSync(join(root, 'own-'));
    const [authority, other] = [new Authority(own, 'ca'), new Authority(own, 'other')];
    const supply = (name: string, spec: Partial<CertificateSpec> = {}, issuer = authority): void => {
      const files = issuer.issue({ commonName: `broker-${name}`, names: [name], ...spec });
      fs.renameSync(files.certificate, join(own, `${name}.crt`));
      fs.renameSync(files.key, join(own, `${name}.key`));
    };
    const option = `--certificates ${own}`;
    const init = `init --hosts a,b,c ${option}`;
    for (const name of ['a', 'b', 'd']) supply(name);
    supply('admin', { commonName: 'ann' });
    await expectRefused(init, 'c.crt does not exist');
    supply('c', { names: ['elsewhere'] });
    await expectRefused(init, 'not valid for c');
    supply('c', { validFromDays: -2, validToDays: -1 });
    await expectRefused(init, 'not valid now');
    supply('c', {}, other);
    await expectRefused(init, 'complete chain');
    supply('c');
    await cluster(init);
    expect(config('a').get('super.users')).to.equal('User:CN=ann,O=Test;User:superuser');
    await expectRefused('add-host d', 'ca.key does not exist');
    await expectRefused(`add-host d ${option}`, 'node.principals is');

    fs.rmSync(folder, { recursive: true });
    await cluster(`${init} --node-principals User:CN=broker-*`);
    await cluster(`add-host d ${option}`);

    // The nodes must trust a second authority before one of them gets a certificate from it.
    fs.appendFileSync(authority.file, fs.readFileSync(other.file));
    supply('d', {}, other);
    await expectRefused(`renew-certificates ${option}`, 'authorities differ');
    supply('d');
    await cluster(`renew-certificates ${option}`);
    supply('d', {}, other);
    await cluster(`renew-certificates ${option}`);
    supply('admin', { commonName: 'bob' });
    await expectRefused(`renew-certificates ${option}`, 'super.users is');
  });

  it('configure Prometheus for the current hosts', async () => {
    await cluster('init --hosts a,b,c --publish-metrics');
    await cluster('replace-host b d');
    expect(parse(read('prometheus/targets.yml'))).to.deep.equal([
      { targets: ['a:9292', 'd:9292', 'c:9292'] },
    ]);
    expect(read('prometheus/alerts.yml')).to.equal(
      fs.readFileSync(new URL('../../../deploy/prometheus/alerts.yml', import.meta.url), 'utf8'),
    );
    expect(compose('d').services.node.ports.at(-1)).to.contain('BIND_ADDRESS');
  });

  describe('with a bucket', () => {
    let store: FakeServer;
    let objects: Map<string, Buffer>;
    /** The operation that the store denies. */
    let denied: string;
    /** The URL and the options of the bucket. `-y` accepts its endpoint on this machine. */
    let bucket: string;

    beforeEach(async () => {
      [store, objects, denied] = [await FakeServer.start(), new Map<string, Buffer>(), ''];
      bucket = `s3://bucket --bucket-endpoint ${store.url} -y`;
      store.handle = ({ method, url }, response, body) => {
        const { pathname, searchParams } = new URL(url!, store.url);
        const [key, prefix] = [
          decodeURIComponent(pathname.slice('/bucket/'.length)),
          searchParams.get('prefix'),
        ];
        if (denied === (prefix === null ? method : 'LIST')) return response.writeHead(403).end();
        if (prefix !== null) return response.end(listing(prefix));
        if (method === 'GET') return response.end(objects.get(key));
        if (method === 'PUT') objects.set(key, body);
        else objects.delete(key);
        return response.writeHead(method === 'PUT' ? 200 : 204, { etag: '"1"' }).end();
      };
    });
    afterEach(() => store.close());

    function listing(prefix: string): string {
      const entries = [...objects.keys()]
        .filter((key) => key.startsWith(prefix))
        .map((key) =>
          key.endsWith('/')
            ? `<CommonPrefixes><Prefix>${key}</Prefix></CommonPrefixes>`
            : `<Contents><Key>${key}</Key><Size>8</Size></Contents>`,
        );
      return `<ListBucketResult>${entries.join('')}</ListBucketResult>`;
    }

    const addBackup = () => objects.set(`${config('a').get('cluster.id')}/backups=1/`, Buffer.of());
    const SHARED = [
      'cluster.id',
      'remote.backup.secret',
      'remote.log.storage.url',
      'remote.log.storage.s3.endpoint',
      'remote.log.storage.s3.secret.access.key',
    ] as const;
    const shared = (host: string) => SHARED.map((name) => config(host).get(name));

    it('give all hosts the same secrets, only in private files', async () => {
      const printed = await cluster(`init --hosts a,b,c --bucket ${bucket}`, 0, KEYS);
      await cluster('add-host d');
      expect(objects.size).to.equal(0);
      expect(shared('d'))
        .to.deep.equal(shared('a'))
        .and.to.include.members(['s3://bucket', KEYS.AWS_SECRET_ACCESS_KEY]);
      for (const secret of [KEYS.AWS_SECRET_ACCESS_KEY, config('a').get('remote.backup.secret')]) {
        expect(printed).not.to.contain(secret);
        for (const file of Object.keys(snapshot()).filter((each) => read(each).includes(secret))) {
          expect(file).to.match(/^hosts\/\w\/secrets\//);
          expect(fs.statSync(join(folder, file)).mode & 0o077, file).to.equal(0);
        }
      }
    });

    it('are not written if the nodes could not use it @extended', async () => {
      const init = `init --hosts a,b,c --bucket ${bucket}`;
      for (denied of ['PUT', 'LIST', 'GET', 'DELETE']) await expectRefused(init, '403', 1, KEYS);
      await expectRefused(init, 'needs an access key');
      await expectRefused(init, 'would expire', 2, { ...KEYS, AWS_SESSION_TOKEN: 'token' });
      await expectRefused(init.replace(' -y', ''), 'cannot reach', 2, KEYS);
      await expectRefused(`${init} --skip-bucket-check --bucket-region a.b`, 'not the name of a region');
      await expectRefused('init --hosts a,b,c --bucket file:///backups', 'not an S3 URL');
      await expectRefused('init --hosts a,b,c --bucket-region eu-west-1', 'need --bucket');
      await cluster(`${init} --skip-bucket-check`);
      expect(config('a').get('remote.log.storage.s3.access.key.id')).to.equal('');
    });

    it('get it later, and restart the nodes only for a new key @extended', async () => {
      await cluster('init --hosts a,b,c');
      const secret = config('a').get('remote.backup.secret');
      await cluster(`set-bucket ${bucket}`, 0, KEYS);
      const before = compose('c');
      await cluster('set-bucket s3://bucket');
      expect(compose('c')).to.deep.equal(before);
      await cluster('set-bucket s3://bucket', 0, { ...KEYS, AWS_SECRET_ACCESS_KEY: 'next' });
      expect(compose('c').services.node).not.to.deep.equal(before.services.node);
      expect(compose('c').name).to.equal(before.name);
      expect(shared('c').slice(1)).to.deep.equal([secret, 's3://bucket', store.url, 'next']);
      await expectRefused('set-bucket s3://other --skip-bucket-check', 'Replace the bucket');
    });

    it('restore the same cluster on new hosts, which neither accept nor join the old nodes', async () => {
      await cluster(`init --hosts a,b,c --alt-names proxy --bucket ${bucket}`, 0, KEYS);
      addBackup();
      const node = (host: string) => ({
        principal: `User:${certificate(host).subject}`,
        accepted: parsePrincipals(config(host).get('node.principals')),
        project: compose(host).name,
      });
      const [before, settings, old] = [snapshot(), shared('a'), node('a')];
      await cluster('restore-hosts --hosts a,e,f --image tidemark:next');
      expect(Object.values(snapshot())).to.include.members(Object.values(before));
      expect(read('ca.pem')).to.equal(before['ca.pem']);
      expect(read('tidemark.profile')).to.contain('=a:9294,e:9294,f:9294\n');
      expect(read('hosts/e/compose.yaml')).to.contain('image: &image tidemark:next\n');
      expect(certificate('e').subjectAltName).to.equal('DNS:e, DNS:proxy');
      expect(node('a').project).not.to.equal(old.project);

      await cluster('add-host g');
      await cluster('renew-certificates');
      expect(fs.readdirSync(join(folder, 'hosts'))).to.deep.equal(['a', 'e', 'f', 'g']);
      for (const host of ['a', 'e', 'g']) {
        expect(shared(host)).to.deep.equal(settings);
        expect(String(config(host).get('controller.quorum.voters'))).to.equal('1@a:9291,2@e:9291,3@f:9291');
        expect(matchesPrincipal(node('f').accepted, node(host).principal)).to.equal(true);
        expect(matchesPrincipal(old.accepted, node(host).principal)).to.equal(false);
        expect(matchesPrincipal(node(host).accepted, old.principal)).to.equal(false);
      }
    });

    it('name what a restore lacks before they change @extended', async () => {
      const restore = 'restore-hosts --hosts d,e,f';
      await cluster('init --hosts a,b,c');
      await expectRefused(restore, 'name no bucket');
      await cluster(`set-bucket ${bucket}`, 0, KEYS);
      await expectRefused(restore, 'has no backup', 4);
      addBackup();
      fs.rmSync(join(folder, 'ca.key'));
      await expectRefused(restore, 'ca.key does not exist');
      await cluster(`${restore} --new-authority`);
      fs.rmSync(join(folder, 'hosts/e/secrets/backup.secret'));
      await expectRefused(restore, 'backup.secret does not exist');
    });
  });

  it('explain that the command from the image cannot see other folders', async () => {
    await cluster('init --hosts a,b,c');
    fs.writeFileSync(join(folder, 'docker'), '#!/bin/sh\n', { mode: 0o755 });
    const env = { PATH: `${folder}:${process.env['PATH']!}` };
    const warning = (file: string) =>
      spawnSync(join(folder, 'tidemark'), [`--password-file=${file}`], { env, encoding: 'utf8' }).stderr;
    expect(warning(process.execPath)).to.contain('sees only its own folder');
    expect(warning('ca.pem')).to.equal('');
  });

  it('update one host at a time, and stop at the first failure @extended', async () => {
    await cluster('init --hosts a,b,c');
    const bin = fs.mkdtempSync(join(root, 'bin-'));
    const calls = { tidemark: 'call="check ${!#}"', ssh: 'cat >/dev/null; call="apply $1"' };
    for (const [name, call] of Object.entries(calls)) {
      const script = `#!/usr/bin/env bash\n${call}; echo "$call"; [ "$call" != "$FAIL" ]`;
      fs.writeFileSync(join(bin, name), script, { mode: 0o755 });
    }
    const update = (failing: string, ...args: string[]) => {
      const env = { PATH: `${bin}:${process.env['PATH']!}`, FAIL: failing };
      const { status, stdout } = spawnSync(join(folder, 'update-hosts.sh'), args, { env, encoding: 'utf8' });
      return [status, stdout.match(/^(check|apply) .*/gm)?.join(', ')];
    };
    expect(update('check 2')).to.deep.equal([1, 'check 1, apply a, check 2']);
    expect(update('apply a')).to.deep.equal([1, 'check 1, apply a']);
    expect(update('check s3://b', '--bucket', 's3://b')).to.deep.equal([1, 'check s3://b']);
    const withOption = update('check s3://b', '--bucket', 's3://b', '--allow-unavailable');
    expect(withOption).to.deep.equal([1, 'check s3://b']);
    expect(update('', 'a', '--bucket', 's3://b')).to.deep.equal([2, undefined]);
    expect(update('', '--certificates')).to.deep.equal([0, 'apply a, apply b, apply c']);
    expect(update('', '--image', 'example.com/tidemark:2', 'c')).to.deep.equal([0, 'check 3, apply c']);
    expect(compose('c').services.node.image).to.equal('example.com/tidemark:2');
    expect(compose('b').services.node.image).to.equal('tidemark:local');
  });
});
