// The list of release checks, in the order in which they run.
import { delimiter, join } from 'node:path';
import { PYTHON } from '../../../test/clients/toolchains.ts';
import type { LOADS } from '../../chaos/overload/loads.ts';
import type { Check, CheckContext } from './check.ts';
import { passedIn, requireLine, scenarioFigures, testFigures } from './outputs.ts';
import { mutants, seeds } from './simulation-checks.ts';

export interface KubernetesOptions {
  /** A shell command that copies the image in its last argument from the Docker engine to the cluster. */
  readonly kubernetesLoad?: string | undefined;
  /** A shell command that runs its arguments where the node ports of the cluster are reachable. */
  readonly kubernetesExec?: string | undefined;
  /** Further options of the suite. The table shows them, because they can make the check easier. */
  readonly kubernetesArgs?: string | undefined;
}

const programs = (...names: readonly string[]): Record<string, string> =>
  Object.fromEntries(names.map((name) => [name, `command -v ${name}`]));

/** The major version in deploy/Dockerfile. */
const NODE_OF_IMAGE = 24;
const OLDEST_NODE = 20;
const OUTBOX_ROWS = '1000000';
const SOAK_MINUTES = 60;
const DOCKER = { 'a Docker engine with compose': 'docker info && docker compose version' };
const CLIENT_TOOLS = {
  'gRPC for Python (make client-tools)': `"${PYTHON}" -c "import grpc"`,
  'gRPC for Go (make client-tools)': 'GOPROXY=off go -C clients/go list -deps .',
};

const POSTGRESQL = { PostgreSQL: 'test -d /usr/lib/postgresql', ...programs('kcat') };
const HTTP_CLIENTS = { ...CLIENT_TOOLS, ...programs('chromium', 'curl', 'jq', 'nginx') };

/** Runs a target of make that has `runs` runs of the test runner. */
const tests = (major: number, target: string, runs: number): Check => ({
  name: `node-${major}`,
  title: `\`make ${target}\` on Node ${major}`,
  async run(context) {
    const version = await useNode(major, context);
    context.environment['PROPERTY_SEED'] = `${Number.parseInt(context.commit.slice(0, 7), 16) + major}`;
    return `${testFigures(await context.run('make', target), runs)}; Node ${version}`;
  },
});

const testAll = tests(NODE_OF_IMAGE, 'test-all', 2);
const allTests: Check = {
  ...testAll,
  async run(context) {
    // Without the generators in this clone, the test of the site would be skipped.
    await context.run('make', 'docs-tools');
    return testAll.run(context);
  },
  needs: {
    ...HTTP_CLIENTS,
    ...POSTGRESQL,
    ...programs('cc', 'helm', 'minio', 'pgbouncer', 'ps'),
    'kafka-python': '/usr/bin/python3 -c "import kafka"',
  },
};

/**
 * Runs the extended tests of some files, by default on the oldest Node, where `make test` leaves them out.
 */
const extendedTests = (
  files: readonly string[],
  variables: Record<string, string> = {},
  major = OLDEST_NODE,
): Check['run'] =>
  async function (context) {
    const version = await useNode(major, context);
    Object.assign(context.environment, variables);
    await context.run('make', 'build');
    const runner = ['node', 'tools/build/run-tests.js', '--extended'];
    const output = await context.run(...runner, ...files.map((file) => `test/integration/${file}.test.ts`));
    return `${testFigures(output, 1)}; Node ${version}`;
  };

const contract: Check = {
  name: 'contract',
  title: "The libraries' contract",
  needs: CLIENT_TOOLS,
  // It runs several clients at once, and some of its scenarios need a call to succeed within a short timeout.
  isExclusive: true,
  run: extendedTests(
    ['topics', 'queues', 'clients', 'failover', 'metadata-version-4'].map((name) => `libraries/${name}`),
  ),
};

const http: Check = {
  name: 'http',
  title: 'The HTTP API with other clients and nginx',
  needs: HTTP_CLIENTS,
  run: extendedTests(['http/*']),
};

const outbox: Check = {
  name: 'outbox',
  title: `The outbox under faults, with \`OUTBOX_ROWS=${OUTBOX_ROWS}\``,
  needs: POSTGRESQL,
  run: extendedTests(['outbox/faults'], { OUTBOX_ROWS }),
};

const prices: Check = {
  name: 'prices',
  title: 'The memory of every request, with `PRICES=all`',
  run: extendedTests(['memory/prices'], { PRICES: 'all' }, NODE_OF_IMAGE),
};

/** Installs Node from the npm registry unless the PATH has this major version. Returns the exact version. */
async function useNode(major: number, { run, environment }: CheckContext): Promise<string> {
  if (!(await run('node', '--version')).startsWith(`v${major}.`)) {
    const prefix = (await run('mktemp', '-d')).trim();
    const name = `node-linux-${process.arch}`;
    await run('npm', 'install', '--prefix', prefix, '--ignore-scripts', '--no-audit', `${name}@${major}`);
    environment['PATH'] = [join(prefix, 'node_modules', name, 'bin'), environment['PATH']].join(delimiter);
  }
  return requireLine(await run('node', '--version'), new RegExp(`^v(${major}\\..*)`));
}

/** `figures` match the text of the suite's output that belongs in the table. */
const suite = (name: string, needs: Record<string, string> = {}, ...figures: readonly RegExp[]): Check => ({
  name,
  title: `\`make suite NAME=${name}\``,
  needs,
  run: async ({ run }) => scenarioFigures(await run('make', 'suite', `NAME=${name}`), ...figures),
});

const kubernetes = ({
  kubernetesLoad = '',
  kubernetesExec = '',
  kubernetesArgs = '',
}: KubernetesOptions): Check => ({
  name: 'kubernetes',
  title: '`make test-kubernetes`',
  needs: {
    ...DOCKER,
    ...programs('helm', 'kcat'),
    'a cluster in KUBECONFIG': 'test -n "$KUBECONFIG" && kubectl get nodes --request-timeout=20s',
    'the option --kubernetes-load': kubernetesLoad === '' ? 'false' : 'true',
  },
  // The suite waits for a healthy cluster, and nodes that lack CPU time report an overload.
  isExclusive: true,
  async run({ commit, run }) {
    const runWith = (prefix: string, ...args: string[]) =>
      run('sh', '-c', `exec ${prefix} "$@"`, 'sh', ...args);
    const image = `tidemark:check-${commit}`;
    // The build comes first, because the npm registry may not be reachable from the network of the cluster.
    await run('make', 'build');
    await run('docker', 'build', '--file', 'deploy/Dockerfile', '--tag', image, '.');
    await runWith(kubernetesLoad, image);
    const output = await runWith(
      kubernetesExec,
      'make',
      'test-kubernetes',
      `ARGS=--image ${image} ${kubernetesArgs}`,
    );
    return scenarioFigures(output) + (kubernetesArgs === '' ? '' : `; with ${kubernetesArgs}`);
  },
});

const publish: Check = {
  name: 'publish',
  title: '`make publish ARGS=--dry-run` and `make release-files`',
  needs: { ...programs('helm'), ...CLIENT_TOOLS },
  async run({ run }) {
    await run('make', 'release-files', 'ARGS=--registry registry.example/owner');
    const output = await run('make', 'publish', 'ARGS=--dry-run');
    const packages = output.match(/(?<=^\+ )\S+@\S+$/gm);
    if (packages === null || output.includes('is published already'))
      throw new Error('the dry run has left out a package; is this version published already?');
    return packages.join(', ');
  },
};

/**
 * One load for each way in which work reaches the nodes: gRPC writes on a slow disk, HTTP/1.1 with thousands
 * of connections, jobs, Kafka's transactions, which have delayed light clients before, and the streams that
 * reconnect after a restart.
 */
const OVERLOADS: readonly (typeof LOADS)[number][] = [
  'produce-keys',
  'post-keys',
  'jobs',
  'kafka-transactions',
  'restart',
];

const overload: Check = {
  name: 'overload',
  title: '`make chaos NAME=overload ARGS=--containers`, five loads',
  needs: { ...DOCKER, ...programs('cc', 'go', 'openssl') },
  isExclusive: true,
  async run({ run, part }) {
    const [missed, slow]: [string[], string[]] = [[], []];
    for (const load of OVERLOADS) {
      await part(load, async () =>
        scenarioFigures(await run('make', 'chaos', 'NAME=overload', `ARGS=--containers --loads ${load}`)),
      ).then(
        (note) => note !== '' && slow.push(load),
        () => missed.push(load),
      );
    }
    const figures = `${OVERLOADS.length - missed.length} of ${OVERLOADS.length} loads met their targets`;
    if (missed.length > 0) throw new Error(`${figures}; missed: ${missed.join(', ')}`);
    return figures + (slow.length > 0 ? `; offered less than planned: ${slow.join(', ')}` : '');
  },
};

const clientChecks: Check = {
  name: 'check-clients',
  title: '`make check-clients`',
  needs: CLIENT_TOOLS,
  run: async ({ run }) => `${passedIn(await run('make', 'check-clients'), 2)} checks`,
};

/** Mutants load several times faster on the Node of the image than on the oldest one. */
const onNodeOfImage = (check: Check): Check => ({
  ...check,
  async run(context) {
    const version = await useNode(NODE_OF_IMAGE, context);
    return `${await check.run(context)}; Node ${version}`;
  },
});

const soak: Check = {
  name: 'soak',
  title: `\`make chaos NAME=soak MINUTES=${SOAK_MINUTES}\``,
  needs: { ...programs('minio', 'gnuplot', 'cc'), jemalloc: '/sbin/ldconfig -p | grep libjemalloc.so.2' },
  isExclusive: true,
  async run(context) {
    await useNode(NODE_OF_IMAGE, context);
    const options = [`MINUTES=${SOAK_MINUTES}`, `ARGS=--output "${context.folder}"`];
    return scenarioFigures(await context.run('make', 'chaos', 'NAME=soak', ...options));
  },
};

/** These suites need many more programs of other projects, so they run only on request. */
const OPTIONAL = [
  suite('clients', programs('java', 'mvn')),
  suite('differential', programs('java', 'mvn')),
  suite('follower-reads', programs('java', 'go', 'python3')),
  suite('monitoring', programs('prometheus', 'promtool')),
  suite('proxies', programs('nginx', 'haproxy', 'traefik', 'envoy')),
];

export const releaseChecks = (options: KubernetesOptions = {}): Check[] => [
  publish,
  allTests,
  ...[OLDEST_NODE, 22, 26].map((major) => tests(major, 'test', 1)),
  contract,
  http,
  outbox,
  prices,
  suite('compose', { ...DOCKER, ...programs('grpcurl', 'python3') }, /\d+ of \d+ sent, no client errors/),
  // The suite waits for a healthy cluster, and nodes that lack CPU time report an overload.
  {
    ...suite('hosts', { ...DOCKER, ...programs('curl', 'minio') }, /\d+ orders are stored once/),
    isExclusive: true,
  },
  suite('upgrade', programs('java', 'mvn'), /\d+ plain records/, /slowest acknowledgement \d+ ms/),
  // Transactions time out if the nodes lack CPU time.
  {
    ...suite('compose-upgrade', DOCKER, /\d+ plain records/, /\d+ jobs and \d+ records took effect once/),
    isExclusive: true,
  },
  kubernetes(options),
  clientChecks,
  // These two suites limit pauses in real time.
  { ...suite('grpc-pipeline', { ...DOCKER, ...CLIENT_TOOLS, ...programs('haproxy') }), isExclusive: true },
  { ...suite('libraries', CLIENT_TOOLS), isExclusive: true },
  suite('rolling-restart', {}, /\d+ of \d+ sent/, /slowest acknowledgement [\d.]+ s/),
  suite('fuzz'),
  suite('shop', { ...DOCKER, ...programs('go') }),
  suite('migration', programs('java', 'javac', 'mvn'), /\d+ planted differences found/),
  ...OPTIONAL.map((check) => ({ ...check, isOptional: true })),
  seeds,
  onNodeOfImage(mutants),
  overload,
  soak,
];
