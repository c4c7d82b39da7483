// Misconfigured nodes with real sockets and certificates.
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { TestBroker, testConfig } from '../../../packages/server/broker/test/harness.ts';
import { firstExpiringAuthority } from '../../../packages/server/broker/src/security/authority-certificate.ts';
import { eventually } from '../../eventually.ts';
import { Authority, type CertificateSpec } from '../certificates.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';

describe('advertised.listeners', () => {
  const settings = {
    'node.id': '1',
    'cluster.id': 'test',
    'controller.quorum.voters': '1@a:9291,2@b:9291',
    listeners: 'CLIENT://a:9290,KAFKA://a:9092,PEER://a:9291',
  };
  const advertising = (addresses: string) => () =>
    testConfig('/nowhere', { ...settings, 'advertised.listeners': addresses });

  it('cannot have the address of another voter or listener', () => {
    expect(advertising(settings.listeners)).not.to.throw();
    expect(advertising('PEER://b:9291')).to.throw('the address of node 2');
    expect(advertising('KAFKA://a:9290')).to.throw('the address of the listener CLIENT');
  });
});

describe('the health of misconfigured nodes @extended', () => {
  let folder: string;
  let authority: Authority;
  let cluster: Cluster | undefined;

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'tidemark-health-'));
    authority = new Authority(folder, 'authority');
  });
  afterEach(async () => {
    await cluster?.dispose();
    cluster = undefined;
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  function issue(id: number, spec: Partial<CertificateSpec> = {}) {
    const { certificate, key } = authority.issue({ commonName: `node-${id}`, names: ['127.0.0.1'], ...spec });
    return {
      'ssl.keystore.location': certificate,
      'ssl.keystore.key.location': key,
      'ssl.truststore.location': authority.file,
    };
  }

  async function expectFindings(pattern: RegExp): Promise<void> {
    const admin = cluster!.admin();
    await eventually(String(pattern), async () => {
      const { reasons, notes } = await admin.cluster.health();
      expect([...reasons.map(({ detail }) => detail), ...notes].join('\n')).to.match(pattern);
      return true;
    });
  }

  it('names a closed port and a differing setting', async () => {
    const settings = { 'advertised.listeners': 'KAFKA://127.0.0.1:1', 'message.max.bytes': '2000' };
    cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2, roles: 'broker', settings }],
      hasKafka: true,
      settings: ONLY_KILLS_FAIL_OVER,
    });
    await expectFindings(
      /^broker 2 advertises KAFKA:.*:1, .*connection refused\nsettings .* node 2 .*: message.max.bytes$/,
    );
  });

  it('follows the certificate of a listener that the caller does not use', async () => {
    const files = issue(2);
    cluster = await Cluster.start({
      nodes: [
        { id: 1, settings: issue(1) },
        { id: 2, roles: 'broker', settings: files },
      ],
      hasKafka: true,
      settings: {
        ...ONLY_KILLS_FAIL_OVER,
        'listener.security.protocol.map': 'CLIENT:PLAINTEXT,KAFKA:SSL,PEER:PLAINTEXT',
        'ssl.client.auth': 'required',
      },
    });
    await expectFindings(/^$/);
    issue(2, { names: ['elsewhere.example'] });
    await expectFindings(/^broker 2 advertises KAFKA.*is for DNS:elsewhere.example, not for 127.0.0.1$/);
    issue(2, { validToDays: 3 });
    await expectFindings(/^the certificate of node 2 \(KAFKA\) expires at .* UTC$/);
    const foreign = new Authority(folder, 'foreign').issue({ commonName: 'node-2', names: ['127.0.0.1'] });
    copyFileSync(foreign.certificate, files['ssl.keystore.location']);
    copyFileSync(foreign.key, files['ssl.keystore.key.location']);
    await expectFindings(/^broker 2 advertises KAFKA.*not trusted.*$/);
    writeFileSync(files['ssl.keystore.location'], '');
    await expectFindings(/node 2 cannot load its certificate files/);
  });

  it('watches the authority that has signed the certificate, and not a replaced one', () => {
    const read = (file: string): string => readFileSync(file, 'utf8');
    const others = [1, 900].map((validToDays) =>
      read(authority.issue({ commonName: 'other', validToDays }).certificate),
    );
    const found = firstExpiringAuthority(
      read(issue(1)['ssl.keystore.location']),
      [...others, read(authority.file)].join(''),
    );
    expect(found?.subject).to.contain('CN=authority');
  });

  it('refuses to start with the PEER certificate of another host', async () => {
    const started = TestBroker.start(
      {
        ...issue(1, { names: ['elsewhere.example'] }),
        'node.id': '1',
        'cluster.id': 'test',
        'controller.quorum.voters': '1@127.0.0.1:1,2@127.0.0.1:2',
        'listener.security.protocol.map': 'PEER:SSL',
        'ssl.client.auth': 'required',
        'node.principals': 'User:CN=node-*',
      },
      join(folder, 'data'),
    );
    expect(await started.catch(String)).to.contain(
      'is for DNS:elsewhere.example, but other nodes connect to 127.0.0.1',
    );
  });
});
