// Writes and syncs one byte whenever nothing else has been synced for a while. So the watchdog also finds a
// hanging disk on an idle node, and with flush.policy=os. Contract: one probe at a time. The file holds no
// data, and its absence or content means nothing.

import { DiskError, type Disk, type DiskFile } from '@tidemark/core';
import type { DiskWatchdog } from './disk-watchdog.ts';

export interface DiskProbeOptions {
  /** The watched disk. The caller must hold the lock of the log directory. */
  readonly disk: Disk;
  readonly watchdog: DiskWatchdog;
  /**
   * Called when probes start to fail. A failed probe is not a hang, because the disk has responded, so
   * handling the error is left to the next real disk operation.
   */
  readonly onError: (cause: DiskError) => void;
  /** Called for an unexpected error, which indicates a bug. The process must exit. */
  readonly onFatal: (cause: unknown) => void;
}

const DISK_PROBE_NAME = '.disk-probe';
const PROBES_PER_TIMEOUT = 10;

export class DiskProbe {
  readonly #options: DiskProbeOptions;
  readonly #unsubscribe: () => void;
  #file: DiskFile | undefined;
  #running: Promise<void> | undefined;
  #isFailing = false;

  constructor(options: DiskProbeOptions) {
    this.#options = options;
    const { watchdog } = options;
    this.#unsubscribe = watchdog.onTick(() => {
      if (watchdog.sinceSyncMs < watchdog.timeoutMs / PROBES_PER_TIMEOUT) return;
      this.#running ??= this.#probe().then(() => (this.#running = undefined));
    });
  }

  async close(): Promise<void> {
    this.#unsubscribe();
    await this.#running;
    await this.#file?.close().catch((cause: unknown) => this.#failed(cause));
    this.#file = undefined;
  }

  async #probe(): Promise<void> {
    try {
      this.#file ??= await this.#options.disk.open(DISK_PROBE_NAME, 'create');
      await this.#file.write([new Uint8Array(1)], 0);
      await this.#file.sync();
      this.#isFailing = false;
    } catch (cause) {
      this.#failed(cause);
    }
  }

  #failed(cause: unknown): void {
    if (!(cause instanceof DiskError)) this.#options.onFatal(cause);
    else if (!this.#isFailing) this.#options.onError(cause);
    this.#isFailing = true;
  }
}
