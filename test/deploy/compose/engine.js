// The compose project of a test run, with its own name, image and free ports. Runs docker commands and the
// `tidemark` command of this checkout.
import { fileURLToPath } from 'node:url';
import { freePorts } from '@tidemark/launcher';
import { run } from './steps.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const CLI = `${root}packages/cli/dist/main.js`;
const KAFKA_CLIENT = `${root}test/deploy/compose/kafka-client.js`;

/** Returns why the tests cannot run here, or undefined if Docker with compose is available. */
export async function missingEngine(signal) {
  for (const command of [
    ['docker', 'info', '--format', '{{.ServerVersion}}'],
    ['docker', 'compose', 'version'],
  ]) {
    try {
      await run(command, { signal });
    } catch (error) {
      return error.message.split('\n').slice(0, 2).join(' ').trim();
    }
  }
  return undefined;
}

export class Project {
  #name;
  #files;
  #environment;
  /** Addresses on this machine. */
  brokers;
  httpPorts;
  /** Addresses for Kafka clients on this machine. */
  kafkaBrokers;
  consoleUrls;

  /**
   * @param {{ readonly file: string, readonly override?: string, readonly name: string, readonly image:
   *   string }} options
   */
  static async make({ file, override, name, image }) {
    const ports = await freePorts(16);
    const project = new Project();
    project.#name = name;
    project.#files = [`${root}deploy/${file}`].concat(override ?? []);
    project.#environment = { ...process.env, TIDEMARK_IMAGE: image, TIDEMARK_CLUSTER: name };
    const variables = ['TIDEMARK_PORT', 'TIDEMARK_HTTP_PORT', 'TIDEMARK_KAFKA_PORT', 'TIDEMARK_CONSOLE_PORT'];
    for (const [at, port] of ports.entries()) {
      project.#environment[`${variables[Math.floor(at / 4)]}_${(at % 4) + 1}`] = `${port}`;
    }
    project.brokers = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);
    project.httpPorts = ports.slice(4, 7);
    project.kafkaBrokers = ports.slice(8, 11).map((port) => `127.0.0.1:${port}`);
    project.consoleUrls = ports.slice(12, 15).map((port) => `http://127.0.0.1:${port}/`);
    return project;
  }

  compose(args, options = {}) {
    const command = [
      'docker',
      'compose',
      '-p',
      this.#name,
      ...this.#files.flatMap((file) => ['-f', file]),
      '--ansi',
      'never',
      '--progress',
      'plain',
      ...args,
    ];
    return run(command, { environment: this.#environment, ...options });
  }

  /** Removes the containers, networks and volumes. */
  remove() {
    const down = ['--profile', '*', 'down', '-v', '--remove-orphans', '--timeout', '5'];
    return this.compose(down, { signal: AbortSignal.timeout(120_000) });
  }

  /** Prints the containers and the end of their logs. */
  async printState() {
    const { stdout } = await this.compose(['ps', '-a'], { codes: [0, 1] });
    process.stdout.write(stdout);
    const logs = await this.compose(['logs', '--no-color', '--tail', '25'], { codes: [0, 1] });
    process.stdout.write(logs.stdout.slice(-16_384));
  }

  /** The variables with which a plain `docker compose` uses this project's name, image and ports. */
  get environment() {
    return { ...this.#environment, COMPOSE_PROJECT_NAME: this.#name };
  }

  /** Applies changed variables of the compose file, one node at a time. */
  update(changes, options = {}) {
    const environment = {
      ...this.environment,
      ...changes,
      COMPOSE_FILE: this.#files.join(':'),
    };
    return run([`${root}deploy/rolling-update.sh`], { environment, ...options });
  }

  /** Runs `tidemark ARGS` in a container, as a client in the cluster's network. */
  inside(service, args, options = {}) {
    return this.compose(['exec', '-T', service, 'tidemark', ...args], options);
  }

  /** Runs `tidemark ARGS` on this machine, through the published ports. */
  outside(args, options = {}) {
    const kept = Object.entries(process.env).filter(([name]) => !/^TIDEMARK_|^NODE_OPTIONS$/.test(name));
    const environment = { ...Object.fromEntries(kept), TIDEMARK_BROKERS: this.brokers.join(',') };
    return run([process.execPath, CLI, ...args], { environment, ...options });
  }

  /** Runs kafka-client.js on this machine. */
  kafkaOutside(args, options = {}) {
    return run([process.execPath, KAFKA_CLIENT, ...args], options);
  }

  /** Runs kafka-client.js in a container of its own in the cluster's network. */
  async kafkaInside(args, options = {}) {
    const client = ['--network', this.network, '--entrypoint', 'node', this.#environment.TIDEMARK_IMAGE];
    const { stdout } = await run(['docker', 'create', ...client, '/app/kafka-client.mjs', ...args], options);
    const id = stdout.trim();
    try {
      // Copied instead of mounted, because the Docker engine may run on another machine.
      await run(['docker', 'cp', KAFKA_CLIENT, `${id}:/app/kafka-client.mjs`], options);
      await run(['docker', 'cp', `${root}node_modules/kafkajs`, `${id}:/app/node_modules/`], options);
      return await run(['docker', 'start', '--attach', id], options);
    } finally {
      await run(['docker', 'rm', '--force', '--volumes', id]);
    }
  }

  async container(service, options = {}) {
    const { stdout } = await this.compose(['ps', '-a', '-q', service], options);
    return stdout.trim();
  }

  async inspect(service, format, options = {}) {
    const id = await this.container(service, options);
    const { stdout } = await run(['docker', 'inspect', '-f', format, id], options);
    return stdout.trim();
  }

  get network() {
    return `${this.#name}_tidemark`;
  }
}
