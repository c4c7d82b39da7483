// Apache RocketMQ: a name server, and a broker without replicas. Needs Java and, for the first start, Maven.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { freePorts } from '@tidemark/launcher';
import { run } from '../child.ts';
import { leadMs, MAX_LATE_MS, VALUE_BYTES, type ScheduleFigures, type ScheduleLoad } from './load.ts';

const FILES = new URL('../../load/rocketmq/', import.meta.url);
const MAX_DOWNLOAD_MS = 600_000;
const START_MS = 60_000;
const OUTPUT_LINES = 20;

/** Copies the jars to the folder with Maven, unless it has some. */
export async function downloadRocketMq(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true });
  if ((await readdir(folder)).some((name) => name.endsWith('.jar'))) return;
  const pom = fileURLToPath(new URL('pom.xml', FILES));
  const goal = ['dependency:copy-dependencies', `-DoutputDirectory=${folder}`];
  const { code, stdout } = await run('mvn', ['-q', '-B', '-f', pom, ...goal], { maxMs: MAX_DOWNLOAD_MS });
  if (code !== 0) throw new Error(`Maven could not download RocketMQ: ${stdout.trim().split('\n')[0]}`);
}

export class RocketMq {
  readonly #jars: string;
  readonly #directory: string;
  readonly #servers: ChildProcess[] = [];
  #address = '';

  private constructor(jars: string, directory: string) {
    this.#jars = jars;
    this.#directory = directory;
  }

  /** `precisionMs`: `timerPrecisionMs` of the broker. Its default is 1,000. */
  static async start(jars: string, precisionMs: number): Promise<RocketMq> {
    const system = new RocketMq(jars, await mkdtemp(join(tmpdir(), 'rocketmq-bench-')));
    try {
      const [names, broker, replication] = await freePorts(3);
      system.#address = `127.0.0.1:${names}`;
      await system.#run('namesrv.NamesrvStartup', [`listenPort=${names}`]);
      await system.#run('broker.BrokerStartup', [
        ...[`namesrvAddr=${system.#address}`, 'brokerIP1=127.0.0.1', `listenPort=${broker}`],
        ...[`haListenPort=${replication}`, `timerPrecisionMs=${precisionMs}`],
        `storePathRootDir=${join(system.#directory, 'store')}`,
      ]);
    } catch (error) {
      await system.stop();
      throw error;
    }
    return system;
  }

  /** Of the broker. */
  get pid(): number {
    return this.#servers.at(-1)!.pid!;
  }

  async measure(load: ScheduleLoad): Promise<ScheduleFigures> {
    const { records, seconds, rate } = load;
    const program = fileURLToPath(new URL('ScheduleLoad.java', FILES));
    const numbers = [records, seconds, rate, VALUE_BYTES, leadMs(load), MAX_LATE_MS].map(String);
    const maxMs = 2 * (leadMs(load) + MAX_LATE_MS) + seconds * 1_000;
    const result = await run('java', [...this.#java(), program, this.#address, ...numbers], { maxMs });
    const line = result.stdout.split('\n').find((text) => text.startsWith('{'));
    if (line === undefined) throw new Error(`the load program has failed: ${result.stderr.slice(0, 1_000)}`);
    return JSON.parse(line) as ScheduleFigures;
  }

  async stop(): Promise<void> {
    for (const server of this.#servers.reverse()) {
      if (server.exitCode !== null || server.signalCode !== null) continue;
      const ended = once(server, 'exit');
      server.kill('SIGKILL');
      await ended;
    }
    await rm(this.#directory, { recursive: true, force: true });
  }

  /** RocketMQ writes its logs to the home folder. */
  #java(): readonly string[] {
    return ['-Xms512m', '-Xmx2g', `-Duser.home=${this.#directory}`, '-cp', join(this.#jars, '*')];
  }

  async #run(name: string, settings: readonly string[]): Promise<void> {
    const file = join(this.#directory, `${name}.properties`);
    await writeFile(file, `${settings.join('\n')}\n`);
    const server = spawn('java', [...this.#java(), `org.apache.rocketmq.${name}`, '-c', file], {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, ROCKETMQ_HOME: this.#directory },
    });
    this.#servers.push(server);
    const output: string[] = [];
    await new Promise<void>((resolve, reject) => {
      const fail = (why: string): void => reject(new Error(`${name} ${why}: ${output.join(' ')}`));
      const limit = setTimeout(() => fail('did not start in time'), START_MS);
      server.on('error', reject).on('exit', (code) => fail(`exited with ${code}`));
      createInterface({ input: server.stdout }).on('line', (line) => {
        if (output.length < OUTPUT_LINES) output.push(line);
        if (!line.includes('boot success')) return;
        clearTimeout(limit);
        resolve();
      });
    });
  }
}
