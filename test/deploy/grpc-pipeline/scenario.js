// `make suite NAME=grpc-pipeline`: a producer, an exactly-once step and a reader use the libraries for Python
// and Go through HAProxy, with TLS and passwords, while each broker is killed in turn. Each record must
// arrive once, in the order of its key, and without a long pause.
import { chmodSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { defineScenario, option, requirePrograms, Skipped } from '@tidemark/harness';
import { freePorts } from '@tidemark/launcher';
import { buildDrivers, THIN_LIBRARIES } from '../../clients/libraries.ts';
import { Program } from '../../clients/program.ts';
import { hasClientTools } from '../../clients/toolchains.ts';
import { Authority } from '../../integration/certificates.ts';
import { pause, REPOSITORY, say, step, until } from '../compose/steps.js';
import { NODE_IDS, startContainers, startProcesses } from './clusters.js';
import { Ledger } from './ledger.js';

const MAX_PAUSE_MS = 5_000;
/** This is longer than the allowed pause, so the pipeline must recover without the broker. */
const DOWN_MS = 10_000;
/** The records of a round are spread over this time. */
const ROUND_MS = 25_000;
const FIRST_RECORDS = 1_000;
const PERMISSIONS = {
  producer: ['--topic orders --operation write'],
  step: [
    '--topic orders --operation read',
    '--group capitals --operation read',
    '--topic invoices --operation write',
    '--transactional-id capitals/ --prefixed --operation write',
  ],
  reader: ['--topic invoices --operation read'],
};

export const scenario = defineScenario({
  summary:
    'Exactly once in Python and Go while brokers are killed (needs Docker, HAProxy and `make client-tools`)',
  options: {
    records: option.positive('the number of records').default(100_000),
    producer: option.choice(THIN_LIBRARIES, 'the library of the producer').default('go'),
    step: option.choice(THIN_LIBRARIES, 'the library of the step').default('python'),
    reader: option.choice(THIN_LIBRARIES, 'the library of the reader').default('go'),
    local: option.flag('run the brokers as plain processes'),
    image: option.text('name', 'use this image instead of building one'),
  },
  run: testPipeline,
});

async function testPipeline({ records, local, image, ...libraries }, context) {
  requirePrograms('haproxy');
  if (!(await hasClientTools())) throw new Skipped('run `make client-tools` first');
  say('building and starting the cluster and the clients');
  const tls = issueCertificates(`${context.folder}/tls`);
  const cluster = await (local ? startProcesses(tls, context) : startContainers(tls, image, context));
  const { proxy, clients } = await startPrograms(cluster, tls, libraries, context);
  const ledger = new Ledger();
  clients.step.capitalize('orders', 'capitals', 'invoices');
  clients.reader.follow('invoices', ({ key, data }) => ledger.receive(`${key} ${data}`));
  const fail = (error) => clients.producer.failures.push(new Error(error.message));

  /** Produces at an even rate until there are `total` records, and waits until all have arrived. */
  async function flow(total, durationMs, signal) {
    const [first, beganMs] = [ledger.sent, performance.now()];
    while (ledger.sent < total || ledger.received < total) {
      await pause(20, signal);
      for (const program of [proxy, ...Object.values(clients)]) program.requireRunning();
      const share = Math.min(1, (performance.now() - beganMs) / durationMs);
      const due = ledger.take(first + Math.floor(share * (total - first)) - ledger.sent);
      clients.producer.produce('orders', due).then((failures) => failures.forEach(fail), fail);
    }
  }

  await step('the first records arrive', 60_000, context.signal, async (signal) => {
    await flow(Math.min(records, FIRST_RECORDS), 1_000, signal);
    return formatLongest(ledger.takeLongest());
  });
  let pauseMs = 0;
  for (const [round, id] of NODE_IDS.entries()) {
    await step(`node${id} is killed and returns`, 120_000, context.signal, async (signal) => {
      const total = ledger.sent + Math.ceil((records - ledger.sent) / (NODE_IDS.length - round));
      await Promise.all([flow(total, ROUND_MS, signal), killAndRestart(cluster, id, signal)]);
      const longest = ledger.takeLongest();
      pauseMs = Math.max(pauseMs, longest.pauseMs);
      return formatLongest(longest);
    });
  }
  for (const client of Object.values(clients)) await client.close();
  for (const problem of ledger.problems.slice(0, 10)) say(problem);
  return {
    passed: ledger.problems.length === 0 && ledger.received === records && pauseMs <= MAX_PAUSE_MS,
    detail: `${ledger.received} of ${records} records, ${ledger.problems.length} problems, longest pause ${Math.round(pauseMs)} ms (limit: ${MAX_PAUSE_MS})`,
  };
}

const formatLongest = ({ pauseMs, delayMs }) =>
  `longest pause of a key ${Math.round(pauseMs)} ms, longest delay ${Math.round(delayMs)} ms`;

async function killAndRestart(cluster, id, signal) {
  await pause(2_000, signal);
  await cluster.kill(id);
  say('  killed');
  await pause(DOWN_MS, signal);
  await cluster.start(id);
  // A request to the published port of a container that is starting may never end, so each has a timeout.
  for (const port of cluster.httpPorts) {
    await until(
      'all nodes are ready',
      signal,
      async () => (await fetch(`http://127.0.0.1:${port}/readyz`, { signal: AbortSignal.timeout(2_000) })).ok,
    );
  }
  say('  ready');
}

/** The files are readable by all, because the containers run as another user. */
function issueCertificates(tls) {
  mkdirSync(tls);
  const authority = new Authority(tls, 'ca');
  for (const name of ['proxy', ...NODE_IDS.map((id) => `node${id}`)]) {
    const { certificate, key } = authority.issue({ commonName: name, names: [name, '127.0.0.1'] });
    chmodSync(key, 0o644);
    renameSync(key, `${tls}/${name}.key`);
    renameSync(certificate, `${tls}/${name}.crt`);
  }
  return tls;
}

async function startPrograms(cluster, tls, libraries, { folder, signal, defer }) {
  const connect = await buildDrivers(folder);
  const cli = (command, input) => cluster.cli(command.split(' '), input);
  for (const topic of ['orders', 'invoices']) await cli(`topic create ${topic} -p 6 -r 3`);
  for (const [user, permissions] of Object.entries(PERMISSIONS)) {
    await cli(`user create ${user}`, `secret of ${user}`);
    for (const permission of permissions) await cli(`acl add --allow User:${user} ${permission}`);
  }

  // Only addresses and paths differ from the published configuration.
  const address = `127.0.0.1:${(await freePorts(1, signal))[0]}`;
  const configuration = readFileSync(`${REPOSITORY}deploy/proxies/haproxy.cfg`, 'utf8')
    .replaceAll('/run/tls', tls)
    .replace('0.0.0.0:9443', address)
    .replace(/node(\d):9290/g, (_, id) => cluster.addresses[id - 1])
    .replace(/(?<=node(\d) port )9292/g, (_, id) => cluster.httpPorts[id - 1]);
  writeFileSync(`${folder}/haproxy.cfg`, configuration);
  const proxy = new Program(['haproxy', '-db', '-f', 'haproxy.cfg'], folder);
  const programs = { proxy };
  const clients = {};
  for (const user of Object.keys(PERMISSIONS)) {
    const settings = { brokers: address, caFile: `${tls}/ca.pem`, user, password: `secret of ${user}` };
    clients[user] = connect(libraries[user], settings);
    programs[user] = clients[user].program;
  }
  for (const [name, program] of Object.entries(programs)) {
    program.process.stderr.on('data', (text) => say(`    ${name}: ${String(text).trim().slice(0, 200)}`));
    defer(() => program.end('SIGKILL'));
  }
  return { proxy, clients };
}
