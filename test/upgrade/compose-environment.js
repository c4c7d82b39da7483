// Upgrades and rolls back three nodes that have the variables of deploy/docker-compose.yml. An operator goes
// back by changing only the image, so the previous version must start with this version's file.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { cleanEnvironment, cliOf, freePorts, ServerProcess } from '@tidemark/launcher';
import { REPOSITORY, run, until } from '../deploy/compose/steps.js';

const SERVICES = ['node1', 'node2', 'node3'];
const TOPIC = 'orders';
const PORTS_PER_NODE = 10;

/** Returns the variables of each service with their defaults, and with addresses on this machine. */
async function composeEnvironments(released) {
  const text = readFileSync(join(REPOSITORY, 'deploy/docker-compose.yml'), 'utf8');
  const { services } = parse(text, { merge: true });
  const free = [...(await freePorts(SERVICES.length * PORTS_PER_NODE, released))];
  const addresses = new Map();
  const addressOf = (service, port) => {
    const key = `${service}:${port}`;
    if (!addresses.has(key)) addresses.set(key, `127.0.0.1:${free.pop()}`);
    return addresses.get(key);
  };
  return SERVICES.map((service) => {
    const variables = Object.entries(services[service].environment).map(([name, value]) => [
      name,
      String(value)
        .replaceAll(/\$\{\w+:-(.*?)\}/g, '$1')
        .replaceAll(/(node\d|0\.0\.0\.0):(\d+)/g, (_, host, port) =>
          addressOf(SERVICES.includes(host) ? host : service, port),
        ),
    ]);
    const environment = Object.fromEntries(variables);
    // No port is published under another number here.
    return { ...environment, TIDEMARK_ADVERTISED_LISTENERS: environment.TIDEMARK_LISTENERS };
  });
}

/**
 * @param {(name: string, body: (signal: AbortSignal) => Promise<unknown>) => Promise<void>} check  runs a step
 * @param {string} previous  the path of the previous version's checkout
 */
export async function testComposeEnvironment(check, previous, { folder, defer }) {
  const reservation = new AbortController();
  const nodes = (await composeEnvironments(reservation.signal)).map(
    (environment, at) =>
      new ServerProcess(join(folder, SERVICES[at]), {
        command: [cliOf(previous)],
        environment: { ...cleanEnvironment(), ...environment },
        settings: { listeners: environment.TIDEMARK_LISTENERS },
      }),
  );
  const dispose = async () => {
    await Promise.all(nodes.map((node) => node.dispose()));
    reservation.abort();
  };
  defer(dispose);

  const previousCommand = (args, options) =>
    run(
      [
        process.execPath,
        cliOf(previous),
        ...args,
        '--brokers',
        nodes.map(({ address }) => address).join(','),
      ],
      options,
    );
  const sent = [];
  async function produce(value, signal) {
    await previousCommand(['produce', TOPIC], { signal, input: `${value}\n` });
    sent.push(value);
  }
  async function restartAll(checkout, signal) {
    for (const node of nodes) {
      await node.restart([cliOf(checkout)]);
      await until('the cluster is healthy', signal, () => previousCommand(['cluster', 'health'], { signal }));
    }
  }

  await check("start the previous version with the compose file's variables", async (signal) => {
    await Promise.all(nodes.map((node) => node.start()));
    await previousCommand(['topic', 'create', TOPIC, '-p', '1', '-r', '3'], { signal });
    await produce('before the upgrade', signal);
  });
  await check('upgrade with the same variables, and write over HTTP through each node', async (signal) => {
    await restartAll(REPOSITORY, signal);
    for (const { address } of nodes) {
      const request = { method: 'POST', body: `through ${address}`, signal };
      const response = await fetch(`http://${address}/v1/topics/${TOPIC}/records`, request);
      const text = await response.text();
      if (response.status !== 200)
        throw new Error(`${address} has responded with ${response.status}: ${text}`);
      sent.push(request.body);
    }
  });
  await check('roll back with the same variables, and read all records', async (signal) => {
    await restartAll(previous, signal);
    await produce('after the rollback', signal);
    const { stdout } = await previousCommand(['consume', TOPIC, '--from', 'start', '-e', '-f', '%v\n'], {
      signal,
    });
    if (stdout !== `${sent.join('\n')}\n`)
      throw new Error(`expected ${sent.join(', ')}, but read:\n${stdout}`);
    return `${sent.length} records`;
  });
  await dispose();
}
