// Lints and renders the Helm chart, and checks that it agrees with the server. Skipped without Helm.
// `make test-kubernetes` installs it.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { parseAllDocuments } from 'yaml';
import { brokerConfigs, describeProblems, resolveConfig, type BrokerConfig } from '@tidemark/config';
import { nodeProperties } from '../../../packages/cli/src/commands/kubernetes/node-settings.ts';
import type { Release } from '../../../packages/cli/src/commands/kubernetes/release.ts';
import { needs } from '../../requirements.ts';
import { SAMPLE_RELEASE } from './sample-release.ts';

const CHART = fileURLToPath(new URL('../../../deploy/helm', import.meta.url));

const ALL_OPTIONS = {
  controllers: { separate: true },
  config: { 'log.retention.bytes': 10_000_000_000, 'listener.name.kafka.ssl.client.auth': 'required' },
  tls: { secretName: 'tls' },
  auth: { usersSecret: 'users', superUsers: ['ann', 'bob'] },
  external: { enabled: true, host: 'broker-{id}.example.com' },
  console: { enabled: true, ingress: { host: 'console.example.com' } },
  monitoring: { podMonitor: true, alerts: true, labels: { release: 'prometheus' } },
  tieredStorage: {
    url: 's3://bucket/shop',
    endpoint: 'https://store:9000',
    region: 'west',
    credentialsSecret: 's3',
    backupSecret: 'backups',
  },
  outbox: { secretName: 'outbox' },
  podAnnotations: { team: 'shop' },
  extraEnv: [{ name: 'TIDEMARK_NUM_PARTITIONS', value: '3' }],
};

interface Resource {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly data: Readonly<Record<string, string>>;
  readonly spec: {
    readonly template: {
      readonly spec: { containers: { args: string[]; ports: { containerPort: number }[] }[] };
    };
    readonly ports: readonly { readonly name: string; readonly nodePort: number }[];
    readonly groups: readonly { readonly rules: readonly { readonly expr: string }[] }[];
  };
}

const helm = (command: readonly string[], values: object) =>
  spawnSync('helm', [...command, CHART, '-n', 'shop', '-f', '-'], {
    input: JSON.stringify({ image: { repository: 'tidemark' }, ...values }),
    encoding: 'utf8',
  });

function render(values: object) {
  const { status, stdout, stderr } = helm(['template', 'tidemark'], values);
  expect(status, stderr).to.equal(0);
  const resources = parseAllDocuments(stdout).map((document) => document.toJS() as Resource);
  const find = (kind: string, name = 'tidemark'): Resource =>
    resources.find((each) => each.kind === kind && each.metadata.name === name)!;
  return { find, release: JSON.parse(find('ConfigMap').data['release.json']!) as Release };
}

function configOf({ node }: Release, nodeId: number): BrokerConfig {
  const pod = { nodeId, podIp: 'fd00::1', hostIp: 'fd00::2', rack: '', subject: 'CN=node' };
  const resolved = resolveConfig(brokerConfigs, { file: nodeProperties(node, pod) });
  return resolved.ok ? resolved.config : expect.fail(describeProblems(resolved.problems));
}

describe('the Helm chart @extended', () => {
  let full: ReturnType<typeof render>;

  before(function () {
    needs(this, 'helm', spawnSync('helm', ['version']).error === undefined);
    full = render(ALL_OPTIONS);
  });

  it('passes lint', () => {
    const { status, stdout } = helm(['lint', '--strict'], ALL_OPTIONS);
    expect(status, stdout).to.equal(0);
  });

  it('describes the release as the commands expect it', () => {
    expect({ ...render({}).release, podChecksum: '' }).to.deep.equal(SAMPLE_RELEASE);
    const config = configOf(full.release, 1);
    expect(config.get('log.retention.bytes')).to.equal(10_000_000_000);
    expect(config.get('remote.log.storage.system.enable')).to.equal(true);
    expect(config.get('super.users')).to.equal('User:CN=node;User:ann;User:bob');
    expect(config.get('console.allowed.hosts')).to.include('console.example.com');
  });

  it('exposes the ports that nodes listen on and advertise', () => {
    for (const [name, id] of [
      ['tidemark', 2],
      ['tidemark-controller', 1001],
    ] as const) {
      const { ports } = full.find('StatefulSet', name).spec.template.spec.containers[0]!;
      const listening = configOf(full.release, id)
        .get('listeners')
        .map((listener) => Number(listener.split(':').at(-1)));
      expect(ports.map(({ containerPort }) => containerPort)).to.have.members(listening);
    }
    const { ports } = full.find('Service', 'tidemark-external-2').spec;
    expect(configOf(full.release, 2).get('advertised.listeners')).to.include.members(
      ports.map(({ name, nodePort }) => `${name.toUpperCase()}_EXTERNAL://broker-2.example.com:${nodePort}`),
    );
  });

  it('serves the HTTP API only if `config` enables it', () => {
    expect(configOf(full.release, 1).get('client.http.enable')).to.equal(false);
    const origins = ['https://shop.example', 'https://admin.example'];
    const config = { 'client.http.enable': true, 'client.http.allowed.origins': origins.join(',') };
    const settings = configOf(render({ config }).release, 1);
    expect(settings.get('client.http.enable')).to.equal(true);
    expect(settings.get('client.http.allowed.origins')).to.deep.equal(origins);
  });

  it('gives only brokers the secret of the backups, from a Secret', () => {
    const podOf = (name: string): string => JSON.stringify(full.find('StatefulSet', name).spec.template);
    expect(podOf('tidemark')).to.include(
      '{"name":"TIDEMARK_REMOTE_BACKUP_SECRET","valueFrom":{"secretKeyRef":{"name":"backups","key":"secret"}}}',
    );
    expect(podOf('tidemark-controller')).not.to.include('BACKUP_SECRET');
  });

  it('restarts no pod for more brokers or other definitions', () => {
    const scaled = render({ ...ALL_OPTIONS, replicas: 5, definitions: { topics: [{ name: 'orders' }] } });
    expect(scaled.find('StatefulSet').spec.template).to.deep.equal(full.find('StatefulSet').spec.template);
    expect(scaled.release.podChecksum).to.equal(full.release.podChecksum);
  });

  it('passes the options of queues on, also the null that removes a limit', () => {
    const queues = [{ name: 'mails', backoff: ['10s', '1m'], rateLimit: null, maxBacklog: { jobs: 5e6 } }];
    expect(render({ definitions: { queues } }).release.definitions).to.deep.include({ queues });
  });

  it('restricts the alerts to its own pods', () => {
    const { groups } = full.find('PrometheusRule').spec;
    for (const { expr } of groups.flatMap(({ rules }) => rules)) {
      expect(expr)
        .to.include('{job="shop/tidemark"')
        .and.not.match(/\b(tidemark|kafka)_\w+\b(?!\{job="shop)/);
    }
  });

  it('runs relays of the outbox only if asked to, and without the key of the nodes', () => {
    expect(render({}).find('Deployment', 'tidemark-outbox')).to.equal(undefined);
    const { spec } = render(ALL_OPTIONS).find('Deployment', 'tidemark-outbox').spec.template;
    expect(spec.containers[0]!.args).to.include('--command-config=/etc/tidemark/outbox/client.properties');
    expect(JSON.stringify(spec)).to.include(
      '{"secretName":"tls","items":[{"key":"ca.crt","path":"ca.crt"}]}',
    );
  });

  it('rejects mistakes', () => {
    for (const [values, message] of [
      [{ storage: { class: 'ssd' } }, /class.* not allowed/],
      [
        { config: { 'remote.log.storage.s3.secret.access.key': 'x' } },
        /TIDEMARK_REMOTE_LOG_STORAGE_S3_SECRET_ACCESS_KEY/,
      ],
      [{ tieredStorage: { url: 'file:///tmp/objects' } }, /tieredStorage.url/],
      [
        {
          ...ALL_OPTIONS,
          external: { enabled: true, type: 'NodePort', loadBalancerSourceRanges: ['10.0.0.0/8'] },
        },
        /does not protect node ports/,
      ],
      [{ definitions: { topics: [{ name: 'orders', replicas: 4 }] } }, /orders 4 replicas/],
      [{ definitions: { queues: [{ name: 'mails', replicas: 4 }] } }, /mails 4 replicas/],
      [{ replicas: 2 }, /the first 3 brokers are the controllers/],
      [{ auth: { usersSecret: 'users' } }, /needs tls.secretName/],
      [{ external: ALL_OPTIONS.external }, /could administer the cluster/],
      [{ ...ALL_OPTIONS, external: { enabled: true } }, /external.host is empty/],
    ] as const) {
      expect(helm(['template', 'tidemark'], values).stderr).to.match(message);
    }
  });
});
