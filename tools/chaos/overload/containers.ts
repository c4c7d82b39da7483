// The nodes of deploy/docker-compose.yml, with its limits. Docker must run on this machine. Each client gets
// a container in the network of the nodes: a published port would add a proxy, and give all clients one
// address.
import { chmod, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { progress, Skipped } from '@tidemark/harness';
import type { LogLine } from '@tidemark/launcher';
import { missingEngine, Project } from '../../../test/deploy/compose/engine.js';
import {
  NODE_IDS,
  SECURE_LISTENER,
  secureSettings,
  type Deployment,
  type DeploymentOptions,
} from './deployment.ts';

const REPOSITORY = fileURLToPath(new URL('../../..', import.meta.url));
const PROJECT = { file: 'docker-compose.yml', name: `tidemark-overload-${process.pid}` };
/** The image stays, so that the next run finds its layers. */
const IMAGE = 'tidemark:overload';
const KEY_STORE = '/etc/keystore.pem';
const SECURE_PORT = 9294;
const SERVICES = NODE_IDS.map((id) => `node${id}`);

const addresses = (port: number): readonly string[] => SERVICES.map((service) => `${service}:${port}`);

/** Builds the image of this checkout. Throws `Skipped` without Docker. */
export async function buildImage(): Promise<void> {
  const missing = await missingEngine();
  if (missing !== undefined) throw new Skipped(`Docker with compose is not available. ${missing}`);
  progress(`building ${IMAGE}`);
  await (await Project.make({ ...PROJECT, image: IMAGE })).compose(['build']);
}

/** `onCreated` gets the function that removes the containers, before they start. */
export async function startContainers(
  options: DeploymentOptions,
  onCreated: (dispose: () => Promise<void>) => void,
): Promise<Deployment> {
  const override = join(tmpdir(), 'override.json');
  const project = await Project.make({ ...PROJECT, image: IMAGE, override });
  await writeOverride(project, override, options);
  const dispose = async (): Promise<void> => {
    await project.compose(['down', '--volumes', '--timeout', '0']);
  };
  onCreated(dispose);
  try {
    await project.compose(['up', '--detach', '--wait', '--wait-timeout', '180', '--no-build']);
  } catch (error) {
    progress((await project.compose(['logs', '--tail', '5'])).stdout);
    throw error;
  }
  const pidOf = async (service: string) => Number(await project.inspect(service, '{{.State.Pid}}'));
  const pids = await Promise.all(SERVICES.map(pidOf));
  let logTime = new Date(0);
  return {
    own: { grpc: project.brokers, http: project.httpPorts.map((port) => `127.0.0.1:${port}`) },
    forClients: { grpc: addresses(9290), kafka: addresses(9092), secure: addresses(SECURE_PORT) },
    pids,
    asClient: ([program, ...args]) => [
      ...['docker', 'run', '--rm', '--interactive', '--no-healthcheck', `--network=${project.network}`],
      ...['--user=0', `--volume=${REPOSITORY}:${REPOSITORY}:ro`, `--workdir=${REPOSITORY}`],
      ...[`--entrypoint=${program === process.execPath ? 'node' : program}`, IMAGE, ...args],
    ],
    takeLog: async () => {
      const since = logTime.toISOString();
      logTime = new Date();
      const { stdout } = await project.compose(['logs', '--no-log-prefix', '--since', since]);
      return stdout
        .split('\n')
        .flatMap((line) => (line.startsWith('{') ? (JSON.parse(line) as LogLine) : []));
    },
    stop: (id) => project.compose(['stop', `node${id}`]),
    kill: (id) => project.compose(['kill', `node${id}`]),
    start: async (id) => {
      await project.compose(['start', `node${id}`]);
      pids[id - 1] = await pidOf(`node${id}`);
    },
    dispose,
  };
}

/** Writes a compose file that adds the settings, and the secure listener to the existing ones. */
async function writeOverride(project: Project, path: string, options: DeploymentOptions): Promise<void> {
  const { keyStore } = options;
  await writeFile(path, '{ "services": {} }');
  const { stdout } = await project.compose(['config', '--format', 'json']);
  const original = JSON.parse(stdout) as {
    services: Record<string, { environment: Record<string, string> }>;
  };
  // The nodes run as another user.
  if (keyStore !== undefined) await chmod(keyStore, 0o644);
  const services = SERVICES.map((service) => {
    const { environment } = original.services[service]!;
    const secure = {
      ...secureSettings(KEY_STORE, 'CONSOLE:PLAINTEXT'),
      listeners: `${environment['TIDEMARK_LISTENERS']},${SECURE_LISTENER}://0.0.0.0:${SECURE_PORT}`,
      'advertised.listeners': `${environment['TIDEMARK_ADVERTISED_LISTENERS']},${SECURE_LISTENER}://${service}:${SECURE_PORT}`,
    };
    const settings = Object.entries({ ...(keyStore === undefined ? {} : secure), ...options.settings });
    const changes = {
      environment: settings.map(
        ([name, value]) => `TIDEMARK_${name.toUpperCase().replaceAll('.', '_')}=${value}`,
      ),
      volumes: keyStore === undefined ? [] : [`${keyStore}:${KEY_STORE}:ro`],
    };
    return [service, changes] as const;
  });
  await writeFile(path, JSON.stringify({ services: Object.fromEntries(services) }));
}
