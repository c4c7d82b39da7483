// `make test-kubernetes`: installs the Helm chart in the cluster of KUBECONFIG and operates it under load.
// The cluster needs three nodes that have or can pull the image, and a default storage class. This machine
// must reach the node ports. The test cordons each node for a moment.
import { randomUUID } from 'node:crypto';
import { defineScenario, option, print, requirePrograms, Skipped } from '@tidemark/harness';
import { Authority } from '../../integration/certificates.ts';
import { run, say, step } from '../compose/steps.js';
import * as dayTwo from './day-two.js';
import * as installations from './installations.js';

const STEP_LIMIT_MS = 600_000;

/** They share one release. */
const IN_SEQUENCE = {
  install: installations.install,
  upgrade: dayTwo.upgrade,
  mistakes: dayTwo.rejectMistakes,
  drain: dayTwo.drainNodes,
  'scale-up': dayTwo.scaleUp,
  'scale-down': dayTwo.scaleDown,
  rollback: dayTwo.rollBack,
  'lost-volumes': dayTwo.loseVolumes,
  certificate: dayTwo.renewCertificate,
  reinstall: dayTwo.reinstall,
  restore: installations.backUpAndRestore,
};
const STEPS = {
  ...IN_SEQUENCE,
  defaults: installations.installDefaults,
  separate: installations.installSeparateControllers,
};

export const scenario = defineScenario({
  summary: 'The Helm chart under load (needs a cluster in KUBECONFIG, Helm and kcat)',
  options: {
    steps: option.choice(Object.keys(STEPS), 'run only these steps, after `install` if they need it').list(),
    image: option.text('name:tag', 'the image of deploy/Dockerfile').default('tidemark:local'),
    nextImage: option.text('name:tag', 'the image to upgrade to (default: only a setting changes)'),
    namespace: option
      .text('name', 'a namespace to create, and the prefix of further ones')
      .default('tidemark-test'),
    rate: option.positive('records per second of each client').default(50),
    maxPauseMs: option.positive('the longest delay of a record that passes').default(3_000),
    keep: option.flag('leave the last release installed'),
  },
  async run(options, context) {
    requirePrograms('kubectl', 'helm', 'kcat');
    // The default context could be a production cluster.
    if (!process.env['KUBECONFIG']) throw new Skipped('KUBECONFIG is not set');
    const test = await createTest(options, context);
    if (!options.keep) context.defer(() => test.release?.remove());
    const selected = new Set(options.steps ?? Object.keys(STEPS));
    if ([...selected].some((name) => name in IN_SEQUENCE)) selected.add('install');
    const rows = [];
    for (const name of Object.keys(STEPS).filter((each) => selected.has(each))) {
      await step(name, STEP_LIMIT_MS, context.signal, async () => {
        const detail = await STEPS[name](test);
        for (const client of test.clients) {
          const row = { step: name, client: client.name, ...(await client.report()) };
          for (const line of [formatRow(row), ...new Set(row.errors)]) say(`  ${line}`);
          rows.push(row);
        }
        return detail;
      });
    }
    await installations.stopClients(test);
    for (const row of rows) print(`${row.step.padEnd(13)}${formatRow(row)}`);
    const failed = new Set(
      rows.filter((row) => !meetsTarget(row, options.maxPauseMs)).map((row) => row.step),
    );
    if (failed.size > 0) return { passed: false, detail: [...failed].join(', ') };
    const acknowledged = rows.reduce((sum, row) => sum + row.acknowledged, 0);
    const pauses = rows.filter((row) => row.step !== 'reinstall').map((row) => row.pauseMs);
    const longest = `longest pause outside the reinstallation ${Math.round(Math.max(0, ...pauses))} ms`;
    return { passed: true, detail: `${acknowledged} records, none lost or duplicated, ${longest}` };
  },
});

async function createTest({ image, nextImage = image, namespace, rate }, context) {
  const { items: nodes } = JSON.parse((await run(['kubectl', 'get', 'nodes', '-o', 'json'])).stdout);
  const imageValues = (name) => ({ .../^(?<repository>.+):(?<tag>[^:/]+)$/.exec(name)?.groups });
  return {
    ...context,
    namespace,
    nodes,
    hostIps: nodes.map(({ status }) => status.addresses.find(({ type }) => type === 'InternalIP').address),
    image: imageValues(image),
    nextImage: imageValues(nextImage),
    perSecond: rate,
    authority: new Authority(context.folder, 'authority'),
    password: randomUUID(),
    release: undefined,
    clients: [],
  };
}

function meetsTarget({ step: name, acknowledged, lost, duplicated, errors, pauseMs }, maxPauseMs) {
  if (acknowledged === 0 || lost + duplicated > 0) return false;
  // No broker runs for a while, and consumers report that their automatic commits fail.
  if (name === 'reinstall') return errors.every((error) => /the commit of .* failed/.test(error));
  return errors.length === 0 && pauseMs <= maxPauseMs;
}

const formatRow = ({ client, acknowledged, lost, duplicated, errors, pauseMs }) =>
  `${client.padEnd(13)}${`${acknowledged}`.padStart(6)} acknowledged, ${lost} lost, ${duplicated} duplicated, ${errors.length} errors, longest pause ${(pauseMs / 1_000).toFixed(2)} s`;
