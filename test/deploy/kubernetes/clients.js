// The load of the test. Each client has a topic, and `report()` returns its figures since the previous call.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { clearInterval, setInterval } from 'node:timers';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { keepDependencies } from '../../keep-dependencies.ts';
import { run, say } from '../compose/steps.js';

export const PARTITIONS = 6;

/** kcat reads its input in blocks of 1 KiB, so shorter lines would wait. */
const KCAT_LINE_BYTES = 1_024;

const pathOf = (file) => fileURLToPath(new URL(`../${file}`, import.meta.url));

export const saslConfig = (password) => ({
  'security.protocol': 'SASL_SSL',
  'sasl.mechanism': 'SCRAM-SHA-512',
  'sasl.username': 'app',
  'sasl.password': password,
});

async function startProcess([program, ...args], options) {
  const child = spawn(program, [...args, JSON.stringify({ partitions: PARTITIONS, ...options })], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const closed = once(child, 'close');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const nextLine = async (prefix) => {
    for (;;) {
      const { value, done } = await lines.next();
      if (done) throw new Error(`the client of ${options.topic} has exited`);
      if (value.startsWith(prefix)) return value;
      say(`  ${options.topic}: ${value}`);
    }
  };
  await nextLine('started');
  return {
    name: options.topic,
    async report() {
      child.stdin.write('\n');
      return JSON.parse(await nextLine('{'));
    },
    async stop() {
      child.stdin.end();
      await closed;
    },
  };
}

export const startOutsideClient = (options) =>
  startProcess([process.execPath, pathOf('kubernetes/client-process.js')], {
    ...options,
    topic: 'load-outside',
  });

/** Returns the client's program with Tidemark's library as one module. The image has its dependencies. */
async function bundleClient() {
  const { outputFiles } = await build({
    entryPoints: [pathOf('kubernetes/client-process.js')],
    bundle: true,
    platform: 'node',
    format: 'esm',
    plugins: [keepDependencies],
    // A ConfigMap holds 1 MiB.
    minify: true,
    keepNames: true,
    lineLimit: 200,
    write: false,
  });
  return outputFiles[0].text;
}

/** Runs in a pod with the image of the nodes. The authority is in /etc/tidemark/tls/ca.crt. */
export async function startInsideClient(release, options) {
  const data = { 'client.mjs': await bundleClient() };
  // `kubectl apply` would copy the data into an annotation, which is too small for it.
  await release.kubectl(
    'apply --server-side -f -',
    JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'load' }, data }),
  );
  const resources = { requests: { cpu: '250m' } };
  await release.startPod('load', { files: 'load', folder: '/app/load', resources });
  const command = `kubectl -n ${release.namespace} exec -i load -- node /app/load/client.mjs`;
  const brokers = [`tidemark.${release.namespace}.svc.cluster.local:9290`];
  return startProcess(command.split(' '), { ...options, brokers, topic: 'load-inside' });
}

/**
 * An idempotent producer of librdkafka. Its topic has the broker's timestamps, from which the pauses follow.
 */
export class KafkaClient {
  name = 'load-kafka';
  #args;
  #perSecond;
  #sent = [];
  #finish;

  constructor({ brokers, config, perSecond }) {
    const settings = Object.entries(config).flatMap(([name, value]) => ['-X', `${name}=${value}`]);
    this.#args = ['-b', brokers.join(), '-t', this.name, ...settings];
    this.#perSecond = perSecond;
    this.#start();
  }

  #start() {
    const child = spawn('kcat', ['-P', '-E', '-X', 'enable.idempotence=true', ...this.#args]);
    const closed = once(child, 'close');
    const first = this.#sent.length;
    let log = '';
    child.stderr.on('data', (chunk) => (log = (log + chunk).slice(-1_000)));
    const timer = setInterval(() => {
      child.stdin.write(`${`${this.#sent.length}`.padEnd(KCAT_LINE_BYTES - 1)}\n`);
      this.#sent.push(Date.now());
    }, 1_000 / this.#perSecond);
    this.#finish = async () => {
      clearInterval(timer);
      child.stdin.end();
      // The exit code is 0 only if every record was acknowledged.
      const [code] = await closed;
      return { first, errors: code === 0 ? [] : [log] };
    };
  }

  async report() {
    const { first, errors } = await this.#finish();
    const { stdout } = await run(['kcat', '-C', '-e', '-q', '-f', '%s %T\n', ...this.#args]);
    const records = stdout
      .trim()
      .split('\n')
      .map((line) => line.split(/ +/).map(Number));
    const appendedMs = new Map(records);
    const delays = records
      .filter(([index]) => index >= first)
      .map(([index, timeMs]) => timeMs - this.#sent[index]);
    this.#start();
    return {
      acknowledged: this.#sent.length - first,
      lost: this.#sent.filter((_, index) => !appendedMs.has(index)).length,
      duplicated: records.length - appendedMs.size,
      errors,
      pauseMs: delays.reduce((a, b) => Math.max(a, b), 0),
    };
  }

  async stop() {
    await this.#finish();
  }
}
