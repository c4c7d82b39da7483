// One broker whose data survives restarts, so that the time of a start can be measured.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { processUsage } from '../process-usage.ts';
import { CLI, ServerProcess } from '../server-process.ts';

export interface Usage {
  /** Processor time since the last call, in seconds. */
  readonly cpuSeconds: number;
  /** Processor time since the last call, in percent of one core. */
  readonly cpuPercent: number;
  readonly rssMebibytes: number;
}

export class ScalingBroker {
  readonly #directory: string;
  #server: ServerProcess;
  #address = '';
  #usedSeconds = 0;
  #usedAtMs = 0;

  private constructor(directory: string) {
    this.#directory = directory;
    this.#server = this.#spawn();
  }

  static async start(): Promise<ScalingBroker> {
    const broker = new ScalingBroker(await mkdtemp(join(tmpdir(), 'tidemark-scaling-')));
    try {
      await broker.#ready();
    } catch (error) {
      await broker.remove();
      throw error;
    }
    return broker;
  }

  get address(): string {
    return this.#address;
  }

  get pid(): number {
    return this.#server.pid;
  }

  /** Ends the broker with the signal and starts it again. Returns the time until it was ready, in ms. */
  async restart(signal: 'SIGTERM' | 'SIGKILL'): Promise<number> {
    await this.#server.stop(signal);
    const startMs = performance.now();
    this.#server = this.#spawn();
    await this.#ready();
    return performance.now() - startMs;
  }

  usage(): Usage {
    const { cpuSeconds: total, rssBytes } = processUsage(this.#server.pid);
    const nowMs = performance.now();
    const cpuSeconds = total - this.#usedSeconds;
    const cpuPercent = (100_000 * cpuSeconds) / (nowMs - this.#usedAtMs);
    this.#usedSeconds = total;
    this.#usedAtMs = nowMs;
    return { cpuSeconds, cpuPercent, rssMebibytes: rssBytes / 1_048_576 };
  }

  async remove(): Promise<void> {
    await this.#server.stop();
    await rm(this.#directory, { recursive: true, force: true });
  }

  #spawn(): ServerProcess {
    return new ServerProcess(CLI, [
      'listeners=CLIENT://127.0.0.1:0',
      `log.dirs=${this.#directory}`,
      'logging.level=warn',
    ]);
  }

  async #ready(): Promise<void> {
    this.#address = (await this.#server.addresses).CLIENT;
    this.#usedSeconds = 0;
    this.#usedAtMs = performance.now();
  }
}
