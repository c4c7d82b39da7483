// Connects the parts that deal with a disk that cannot write, and reports their state to the process.

import { TidemarkError, type Disk, type KeyValueStore, type NodeId } from '@tidemark/core';
import type { SpaceStatus } from '@tidemark/log';
import type { MetadataNode } from '@tidemark/quorum';
import { DiskFailover } from './disk/disk-failover.ts';
import { DiskProbe } from './disk/disk-probe.ts';
import { DiskWatchdog, type DiskOperation } from './disk/disk-watchdog.ts';
import { watchedDisk, watchedStore } from './disk/watched-storage.ts';
import { METADATA_STORE_NAME } from './log-directory.ts';
import type { DiskStatus, NodePorts } from './node-ports.ts';

/**
 * A shutdown gives up on a stalled disk after this multiple of `disk.hang.timeout.ms`. The limit is generous
 * because the final fsync may have much data to write.
 */
const SHUTDOWN_TIMEOUTS = 4;

export class DiskHealth implements DiskStatus {
  /**
   * The disk, wrapped by the watchdog. The node must do its I/O through this disk and the store from
   * `openStore`, or hangs go undetected.
   */
  readonly disk: Disk;
  readonly #ports: NodePorts;
  readonly #watchdog: DiskWatchdog;
  #probe: DiskProbe | undefined;
  #failover: DiskFailover | undefined;
  #space: SpaceStatus | undefined;
  #loggedHang: DiskOperation | undefined;

  /** `timeoutMs` is `disk.hang.timeout.ms`. */
  constructor(ports: NodePorts, timeoutMs: number) {
    this.#ports = ports;
    this.#watchdog = new DiskWatchdog(ports.clock, timeoutMs);
    this.disk = watchedDisk(ports.disk, this.#watchdog);
    this.#watchdog.onTick(() => this.#logHang());
    ports.observer.onDisk?.(this);
  }

  get problem(): string | undefined {
    const { hang, stalledMs } = this.#watchdog;
    const disk = `the disk of ${this.#ports.directory}`;
    if (hang !== undefined) {
      return `${disk} hangs: ${hang.name} ${hang.path} has not returned for ${Math.round(stalledMs)} ms`;
    }
    return this.isWithdrawn ? `${disk} did not respond, and has not worked for long enough yet` : undefined;
  }

  get isProblemShared(): boolean {
    return this.problem !== undefined && !this.isWithdrawn && this.hangingNodes.length > 1;
  }

  get stalledMs(): number {
    return this.#watchdog.stalledMs;
  }

  get isWithdrawn(): boolean {
    return this.#failover?.isWithdrawn === true;
  }

  /**
   * Monotonic time at which the node last returned from a withdrawal. Infinity while it is withdrawn, and
   * -Infinity if it never was.
   */
  get withdrawnUntilMs(): number {
    return this.#failover?.withdrawnUntilMs ?? -Infinity;
  }

  get hangingNodes(): readonly NodeId[] {
    return this.#failover?.hangingNodes ?? [];
  }

  get freeBytes(): number | undefined {
    return this.#space?.room?.freeBytes;
  }

  get wantsFence(): boolean {
    return this.#failover?.wantsFence === true;
  }

  spaceMeasured(): void {
    this.#failover?.compareSpace();
  }

  async openStore(): Promise<KeyValueStore> {
    const store = await this.#watchdog.watch('open', METADATA_STORE_NAME, this.#ports.openStore());
    return watchedStore(store, METADATA_STORE_NAME, this.#watchdog);
  }

  /**
   * Starts probes and failover once the node is in the quorum. Calls `onChange` when `wantsFence` changes.
   */
  start(metadata: MetadataNode, space: SpaceStatus, onChange: () => void): void {
    this.#space = space;
    const { clock, log, failure, observer, directory } = this.#ports;
    this.#watchdog.onReturn(() => metadata.reachability.madeProgress());
    this.#probe = new DiskProbe({
      disk: this.disk,
      watchdog: this.#watchdog,
      onError: (cause) => log.warn({ err: cause }, 'a test write to the log directory failed'),
      onFatal: (cause) => failure.raise(cause, 'a test write failed because of a bug; the process exits'),
    });
    this.#failover = new DiskFailover({
      clock,
      watchdog: this.#watchdog,
      metadata,
      isExhausted: () => space.level === 'exhausted' || metadata.isDiskFull,
      onYield: (isYielding) => {
        if (isYielding)
          log.error({ directory }, 'this broker has no space left and others have: it asks to be fenced');
        onChange();
      },
      onChange: () => {
        if (this.isWithdrawn) {
          log.error(
            { directory, stalledMs: this.stalledMs },
            'this node gives up its partitions and the controller role until its disk works again',
          );
        } else log.info({ directory }, 'the disk works again: this node returns to the cluster');
        onChange();
        observer.onDisk?.(this);
      },
    });
  }

  /** Stops the probes and the failover. The watchdog keeps running until `close`. */
  async stop(): Promise<void> {
    this.#failover?.close();
    await this.#probe?.close();
  }

  close(): void {
    this.#watchdog.close();
  }

  /**
   * Settles like `shutdown`, or rejects with KAFKA_STORAGE_ERROR if the disk hangs. The process must end
   * then.
   */
  unlessHanging(shutdown: Promise<void>): Promise<void> {
    const watchdog = this.#watchdog;
    const limitMs = this.isWithdrawn ? 0 : watchdog.timeoutMs * SHUTDOWN_TIMEOUTS;
    const hanging = new Promise<never>((_resolve, reject) => {
      watchdog.onTick(() => {
        if (!watchdog.isSuspect || watchdog.stalledMs < limitMs) return;
        reject(new TidemarkError('KAFKA_STORAGE_ERROR', this.problem));
      });
    });
    return Promise.race([shutdown, hanging]);
  }

  #logHang(): void {
    const { hang, timeoutMs } = this.#watchdog;
    if (hang === undefined && this.#loggedHang === undefined) return;
    const { log, observer, directory } = this.#ports;
    if (hang === undefined) log.info({ directory }, 'the disk responds again');
    else if (hang !== this.#loggedHang) {
      log.error(
        { directory, operation: hang.name, path: hang.path, timeoutMs },
        'the disk hangs: an operation has not returned within disk.hang.timeout.ms',
      );
    }
    this.#loggedHang = hang;
    observer.onDisk?.(this);
  }
}
