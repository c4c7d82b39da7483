// One broker whose data survives restarts, so that the time of a start can be measured.
import { processUsage } from '@tidemark/harness';
import type { LocalCluster, LocalNode, ServerSettings } from '@tidemark/launcher';
import { startSingleBroker } from '../tidemark-system.ts';

export interface Usage {
  /** Processor time since the last call, in seconds. */
  readonly cpuSeconds: number;
  /** Processor time since the last call, in percent of one core. */
  readonly cpuPercent: number;
  readonly rssMebibytes: number;
}

export class ScalingBroker {
  readonly #cluster: LocalCluster;
  readonly #server: LocalNode;
  #usedSeconds = 0;
  #usedAtMs = performance.now();

  private constructor(cluster: LocalCluster) {
    this.#cluster = cluster;
    this.#server = cluster.node(1);
  }

  static async start(settings: ServerSettings = {}): Promise<ScalingBroker> {
    return new ScalingBroker(await startSingleBroker(settings));
  }

  get address(): string {
    return this.#server.address;
  }

  get dataDirectory(): string {
    return this.#server.dataDirectory;
  }

  get pid(): number {
    return this.#server.pid;
  }

  /** Ends the broker with the signal and starts it again. Returns the time until it was ready, in ms. */
  async restart(signal: 'SIGTERM' | 'SIGKILL'): Promise<number> {
    await (signal === 'SIGKILL' ? this.#server.kill() : this.#server.stop());
    const startMs = performance.now();
    await this.#server.start();
    this.#usedSeconds = 0;
    this.#usedAtMs = performance.now();
    return this.#usedAtMs - startMs;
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
    await this.#cluster.dispose();
  }
}
