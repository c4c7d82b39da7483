// Emulates an operator's machine and several hosts on one Linux machine with Docker. A host is an IP address
// and a home directory. Its compose project has its own network, so nodes reach each other only at published
// ports.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { S3Server } from '@tidemark/harness';
import { examplesIn } from '../../integration/docs/markdown-examples.ts';
import { REPOSITORY, run, until } from '../compose/steps.js';

const PAGE = 'docs/operations/production.md';
const HOST_COUNT = 8;

const STAND_INS = {
  ssh: 'cd "$HOMES/$1" && BIND_ADDRESS=$1 METRICS_ADDRESS=127.${1#*.} exec sh -c "$2"',
  // If possible, the copies get an owner that is neither root nor the user of the container.
  scp: `target="$HOMES/\${3%:*}/\${3#*:}"
umask 077 && cp -r "$2" "$target" && { [ "$(id -u)" != 0 ] || chown -R 4242:4242 "$target"; }`,
};

export class Hosts {
  #root = mkdtempSync(join(tmpdir(), 'tidemark-hosts-'));
  #networks = [];
  /** The folder in which the operator works. */
  folder = join(this.#root, 'operator');
  /** Where the operator keeps a copy of that folder. */
  savedFolder = join(this.#root, 'saved');
  /** The object store, which all hosts reach. */
  store;
  /** The addresses that stand for host1 to host8 of the page. */
  addresses = [];
  /** The images that stand for tidemark:local and tidemark:next. */
  images = { local: `tidemark:hosts-${process.pid}`, next: `tidemark:hosts-${process.pid}-next` };

  async create() {
    for (const name of ['operator', 'bin']) mkdirSync(join(this.#root, name));
    for (const [name, script] of Object.entries(STAND_INS)) {
      writeFileSync(join(this.#root, 'bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    }
    // The gateway of an empty network is a further address of this machine, which needs no privileges.
    while (this.addresses.length < HOST_COUNT) {
      const network = `tidemark-hosts-${process.pid}-${this.addresses.length + 1}`;
      await run(['docker', 'network', 'create', network]);
      this.#networks.push(network);
      const { stdout } = await run(['docker', 'network', 'inspect', network]);
      const address = JSON.parse(stdout)[0].IPAM.Config[0].Gateway;
      mkdirSync(join(this.#root, address));
      this.addresses.push(address);
    }
    this.store = await S3Server.start(this.#root, this.addresses[0]);
  }

  /** Runs shell commands as the operator, and returns their output. `hasKeys` enters those of the bucket. */
  async shell(commands, { hasKeys = false, ...options } = {}) {
    const environment = {
      ...process.env,
      AWS_ACCESS_KEY_ID: hasKeys ? this.store.accessKeyId : undefined,
      AWS_SECRET_ACCESS_KEY: hasKeys ? this.store.secretAccessKey : undefined,
      AWS_SESSION_TOKEN: undefined,
      HOMES: this.#root,
      PATH: `${this.#root}/bin:${process.env.PATH}`,
    };
    const { stdout } = await run(['bash', '-ec', commands], { cwd: this.folder, environment, ...options });
    return stdout.trim();
  }

  /** Runs the commands below a heading of the page, without the text that matches `omit`. */
  follow(heading, { omit = '', ...options }) {
    const sections = readFileSync(REPOSITORY + PAGE, 'utf8').split(/^## /m);
    const commands = examplesIn(
      PAGE,
      sections.find((section) => section.startsWith(`${heading}\n`)),
    )
      .map(({ code }) => code)
      .join('')
      .replace(omit, '')
      .replace('my-bucket', this.store.bucket)
      .replace('--bucket-region eu-west-1', `--bucket-endpoint ${this.store.endpoint}`)
      .replace('cluster init', '$& --image tidemark:local')
      .replace(/tidemark:(local|next)/g, (_, tag) => this.images[tag])
      .replace(/\bhost(\d)\b/g, (_, number) => this.addresses[number - 1]);
    return this.shell(commands, options);
  }

  compose(address, args, options) {
    return this.shell(`ssh ${address} 'cd tidemark-node && docker compose ${args}'`, options);
  }

  /** Resolves with the health report when the cluster is healthy. */
  awaitHealth(signal) {
    return until('the cluster is healthy', signal, () => this.shell('./tidemark cluster health', { signal }));
  }

  async inspect(address) {
    return JSON.parse(await this.shell(`docker inspect ${await this.compose(address, 'ps -aq node')}`))[0];
  }

  read(file) {
    return readFileSync(join(this.folder, file), 'utf8');
  }

  /** The addresses of the hosts that have received their folder. */
  get installed() {
    return this.addresses.filter((address) => existsSync(join(this.#root, address, 'tidemark-node')));
  }

  /** Deletes the nodes with their data, the files on all hosts, and the operator's files. */
  async loseAll() {
    await Promise.all(
      this.installed.map(async (address) => {
        await this.compose(address, 'down -v -t 0', { codes: [0, 1] });
        rmSync(join(this.#root, address, 'tidemark-node'), { recursive: true });
      }),
    );
    rmSync(this.folder, { recursive: true, force: true });
    mkdirSync(this.folder);
  }

  async remove() {
    await this.loseAll();
    await this.store?.dispose();
    await run(['docker', 'network', 'rm', ...this.#networks], { codes: [0, 1] });
    await run(['docker', 'image', 'rm', ...Object.values(this.images)], { codes: [0, 1] });
    rmSync(this.#root, { recursive: true });
  }
}
