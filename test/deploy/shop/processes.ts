// Runs examples/shop as its compose file does, but in plain processes. It needs `make client-tools`.
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Postgres } from '@tidemark/harness';
import { freePorts } from '@tidemark/launcher';
import { startCluster, type TestCluster } from '@tidemark/testing';
import { Program } from '../../clients/program.ts';
import { go, PYTHON } from '../../clients/toolchains.ts';
import type { Part, RunningShop } from './trial.ts';

export const SHOP = fileURLToPath(new URL('../../../examples/shop', import.meta.url));
export const CLI = fileURLToPath(new URL('../../../packages/cli/dist/main.js', import.meta.url));
/** The jobs of a killed mailer run again after this time, instead of after 30 s. */
const SETTINGS = { 'client.http.enable': 'true', 'group.share.record.lock.duration.ms': '4000' };

type Service = Exclude<Part, 'broker' | 'postgres'> | 'mail-provider';

export class ShopProcesses implements RunningShop {
  url = '';
  mailUrl = '';
  readonly #postgres: Postgres;
  readonly #folder = mkdtempSync(join(tmpdir(), 'tidemark-shop-'));
  readonly #running = new Map<Service, Program>();
  #variables: Record<string, string> = {};
  #cluster: TestCluster | undefined;

  constructor(postgres: Postgres) {
    this.#postgres = postgres;
  }

  get brokers(): readonly string[] {
    return this.#cluster!.brokers;
  }

  /** The last warnings of each service. */
  get log(): string {
    return [...this.#running].map(([name, { stderr }]) => `${name}: ${stderr.slice(-1_500)}`).join('\n');
  }

  /** Call `stop` also if this rejects. */
  async start(): Promise<void> {
    await go(join(SHOP, 'billing'), 'build', '-ldflags=-s', '-o', this.#folder);
    this.#cluster = await startCluster({ brokers: 3, settings: SETTINGS });
    const [port, mailPort] = await freePorts(2);
    this.url = `http://127.0.0.1:${port}/`;
    this.mailUrl = `http://127.0.0.1:${mailPort}/`;
    this.#variables = {
      TIDEMARK_BROKERS: this.brokers.join(),
      DATABASE_URL: this.#postgres.url(),
      MAIL_URL: this.mailUrl,
      PORT: `${mailPort}`,
      UVICORN_PORT: `${port}`,
      no_proxy: '127.0.0.1',
    };
    const options = { cwd: SHOP, env: { ...process.env, ...this.#variables } };
    for (const command of ['outbox install', 'topic apply -f manifest.yml -y'])
      await promisify(execFile)(process.execPath, [CLI, ...command.split(' ')], options);
    for (const service of ['mail-provider', 'web', 'relay', 'billing', 'mailer'] as const)
      this.#start(service);
    await this.#running.get('web')!.until(() => fetch(this.url).then(Boolean, () => false));
  }

  #start(service: Service): void {
    const command = {
      web: [PYTHON, '-m', 'uvicorn', '--app-dir=web', 'app:app', '--timeout-graceful-shutdown=2'],
      relay: [process.execPath, CLI, 'outbox', 'relay'],
      billing: [join(this.#folder, 'billing')],
      mailer: [process.execPath, 'mailer/main.mjs'],
      'mail-provider': [process.execPath, 'mail-provider.mjs'],
    }[service];
    this.#running.set(service, new Program(command, SHOP, this.#variables));
  }

  async crash(part: Part): Promise<void> {
    if (part === 'broker') {
      await this.#cluster!.broker(1).kill();
      await this.#cluster!.broker(1).restart();
    } else if (part === 'postgres') {
      await this.#postgres.end('SIGKILL');
      await this.#postgres.start();
    } else {
      this.#running.get(part)!.requireRunning();
      await this.end(part, 'SIGKILL');
      this.#start(part);
    }
  }

  /** Returns the exit code. */
  end(service: Service, signal: NodeJS.Signals): Promise<number | null> {
    return this.#running.get(service)!.end(signal);
  }

  query(sql: string): Promise<string> {
    return this.#postgres.run('psql', ['-Atc', sql]);
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#running.values()].map((program) => program.end('SIGKILL')));
    await this.#cluster?.stop();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
