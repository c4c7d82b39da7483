// Three brokers with TLS, passwords and ACLs, as containers of the compose file or as plain processes. The
// proxy reaches the listener CLIENT_HOST. CLIENT stays open, so that the suite can create the users.
import { writeFile } from 'node:fs/promises';
import { Skipped } from '@tidemark/harness';
import { LocalCluster } from '@tidemark/launcher';
import { CLI, processOptions } from '../../integration/start-server.ts';
import { missingEngine, Project } from '../compose/engine.js';
import { run } from '../compose/steps.js';

export const NODE_IDS = [1, 2, 3];

const securitySettings = (tls, id, listeners) => ({
  'listener.security.protocol.map': [...listeners.map((name) => `${name}:SASL_SSL`), 'PEER:SSL'].join(),
  'ssl.keystore.location': `${tls}/node${id}.crt`,
  'ssl.keystore.key.location': `${tls}/node${id}.key`,
  'ssl.truststore.location': `${tls}/ca.pem`,
  'listener.name.peer.ssl.client.auth': 'required',
  'node.principals': 'User:CN=node*',
  'authorizer.class.name': 'StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
});

/** Builds an image unless `existingImage` names one. */
export async function startContainers(tls, existingImage, { folder, signal, defer }) {
  const missing = await missingEngine(signal);
  if (missing !== undefined) throw new Skipped(`Docker with compose is not available. ${missing}`);
  const services = NODE_IDS.map((id) => {
    const settings = securitySettings('/run/tls', id, ['CLIENT_HOST', 'KAFKA_HOST', 'CONSOLE']);
    const environment = Object.entries(settings).map(
      ([name, value]) => `TIDEMARK_${name.toUpperCase().replaceAll('.', '_')}=${value}`,
    );
    return [`node${id}`, { environment, volumes: [`${tls}:/run/tls:ro`] }];
  });
  const override = `${folder}/security.json`;
  await writeFile(override, JSON.stringify({ services: Object.fromEntries(services) }));
  const image = existingImage ?? `tidemark:test-${process.pid}`;
  const name = `tidemark-pipeline-${process.pid}`;
  const project = await Project.make({ file: 'docker-compose.yml', override, name, image });
  if (existingImage === undefined) {
    defer(() => run(['docker', 'image', 'rm', '-f', image], { codes: [0, 1] }));
    await project.compose(['build'], { signal });
  }
  defer(() => project.compose(['down', '-v', '--timeout', '1']));
  defer(async () => writeFile(`${folder}/brokers.log`, (await project.compose(['logs'])).stdout));
  await project.compose(['up', '-d', '--wait'], { signal });
  return {
    addresses: project.brokers,
    httpPorts: project.httpPorts,
    cli: (args, input) => project.inside('node1', args, { input, signal }),
    kill: (id) => project.compose(['kill', `node${id}`], { signal }),
    start: (id) => project.compose(['start', `node${id}`], { signal }),
  };
}

export async function startProcesses(tls, { folder, signal, defer }) {
  const listeners = ['CLIENT', 'CLIENT_HOST', 'PEER', 'HTTP'];
  const nodes = NODE_IDS.map((id) => ({ id, settings: securitySettings(tls, id, ['CLIENT_HOST']) }));
  const cluster = await LocalCluster.start({ ...processOptions({}), listeners, nodes });
  defer(() => cluster.dispose());
  defer(() => writeFile(`${folder}/brokers.log`, cluster.stderr));
  return {
    addresses: cluster.nodes.map(({ ports }) => `127.0.0.1:${ports.CLIENT_HOST}`),
    httpPorts: cluster.nodes.map(({ ports }) => ports.HTTP),
    cli: (args, input) =>
      run([process.execPath, CLI, ...args, '--brokers', cluster.addresses().join(',')], { input, signal }),
    kill: (id) => cluster.node(id).kill(),
    start: (id) => cluster.node(id).restart(),
  };
}
