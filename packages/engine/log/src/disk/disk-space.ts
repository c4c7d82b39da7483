// Decides who may use the remaining space of a log folder. That is the free space plus the reserve file.
// Contract: appends are counted when they are queued, so the level falls before their bytes reach the disk.
// It rises only in `check`, which also notices the files of other programs.

import { Mutex } from '@tidemark/async';
import { DiskError, type Disk } from '@tidemark/core';
import { isCausedByFullDisk, isDiskFull } from './disk-failure.ts';
import { ReserveFile } from './reserve-file.ts';
import { writeFully } from './write-fully.ts';

/**
 * - `free`: there is room for new records.
 * - `full`: only the headroom is left. Logs accept appends, but their owner must refuse producers, so that
 *   consumers can commit and finish their work.
 * - `exhausted`: only the urgent log accepts appends, so that the node can still start and delete data.
 */
export type SpaceLevel = 'free' | 'full' | 'exhausted';

export type SpaceStatus = Pick<DiskSpace, 'level' | 'room' | 'canCatchUp'>;

/**
 * A write was not attempted, because other writes need the space more. The disk itself has not refused it.
 */
export class NoSpareSpace extends DiskError {}

export interface DiskSpaceOptions {
  readonly disk: Disk;
  readonly directory: string;
  /** With 0, nothing is held back, and the level is always `free`. */
  readonly reserveBytes: number;
  /** Appends that are queued, which the file system does not know yet. */
  readonly pendingBytes: () => number;
  readonly onLevel: () => void;
}

/** The headroom is the reserve plus a margin, which is this part of the disk. */
const MARGIN_OF_DISK = 0.05;
const MAX_MARGIN_BYTES = 2 ** 30;
/**
 * The disk is exhausted at this part of the reserve. It exceeds the half that a full disk keeps as a file.
 */
const FLOOR_OF_RESERVE = 5 / 8;
/** A level ends only this far above its limit, so that it does not flap. */
const HYSTERESIS = 1.125;
const PROBE_FILE = 'room-probe';
const PROBE_BYTES = 1024 * 1024;

export class DiskSpace {
  readonly #options: DiskSpaceOptions;
  readonly #reserve: ReserveFile;
  readonly #floorBytes: number;
  readonly #mutex = new Mutex();
  #level: SpaceLevel = 'free';
  #totalBytes = 0;
  #headroomBytes = 0;
  #chargedBytes = 0;
  /** The value of `#chargedBytes` at which no space remains. Infinity if the space is unknown. */
  #lastByte = Infinity;
  /** The most space that was measured since the disk became full. */
  #peakBytes = 0;

  constructor(options: DiskSpaceOptions) {
    this.#options = options;
    this.#reserve = new ReserveFile(options.disk, options.directory);
    this.#floorBytes = options.reserveBytes * FLOOR_OF_RESERVE;
  }

  get level(): SpaceLevel {
    return this.#level;
  }

  /** What producers can still fill, which is 0 exactly if they are refused. Undefined if that is unknown. */
  get room(): { readonly freeBytes: number; readonly totalBytes: number } | undefined {
    const totalBytes = this.#totalBytes;
    if (this.#level !== 'free') return { freeBytes: 0, totalBytes };
    if (this.#lastByte === Infinity) return undefined;
    return {
      freeBytes: Math.min(totalBytes, Math.max(1, this.#remainingBytes - this.#headroomBytes)),
      totalBytes,
    };
  }

  /** Whether replicas that are behind may copy records. They get half of what a full disk had left. */
  get canCatchUp(): boolean {
    return this.#remainingBytes >= (this.#peakBytes + this.#floorBytes) / 2;
  }

  get #remainingBytes(): number {
    return this.#lastByte - this.#chargedBytes;
  }

  /** Counts bytes that are about to be written. */
  charge(bytes: number): void {
    this.#chargedBytes += bytes;
    if (this.#remainingBytes <= this.#floorBytes) this.#setLevel('exhausted');
    else if (this.#remainingBytes <= this.#headroomBytes) this.markFull();
  }

  /**
   * Counts `bytes` more for a file of `sizeBytes` that can also be written later, or throws `NoSpareSpace`.
   * Such a file never makes the disk full. On a full disk it gets half of what is left, because compaction
   * may be the only way to free space.
   */
  chargeSpare(path: string, sizeBytes: number, bytes: number): void {
    const keptBytes = this.#level === 'free' ? this.#headroomBytes : this.#floorBytes + sizeBytes + bytes;
    if (this.#remainingBytes - bytes <= keptBytes) throw new NoSpareSpace('ENOSPC', path, 'write');
    this.charge(bytes);
  }

  /**
   * Counts `bytes` more for records that a log needs before it can open, or throws `NoSpareSpace`. They may
   * make the disk full, but never exhaust it, because the node could then not start and delete data.
   */
  chargeRecovered(path: string, bytes: number): void {
    if (this.#remainingBytes - bytes <= this.#floorBytes) throw new NoSpareSpace('ENOSPC', path, 'write');
    this.charge(bytes);
  }

  /** Called before a charged file is removed. */
  refund(bytes: number): void {
    this.#chargedBytes -= bytes;
  }

  /** Also call this when a write has found no space, because the file system does not report quotas. */
  markFull(): void {
    if (this.#level === 'free' && this.#options.reserveBytes > 0) this.#setLevel('full');
  }

  /**
   * Measures the space, and adapts the level and the reserve file. Rejects with any disk error other than a
   * full disk.
   */
  async check(): Promise<void> {
    const { reserveBytes } = this.#options;
    if (reserveBytes === 0) return;
    await this.#mutex.run(async () => {
      await this.#measure();
      const neededBytes = this.#level === 'free' ? 0 : this.#headroomBytes * HYSTERESIS;
      if (this.#remainingBytes > neededBytes) await this.#refill();
      if (this.#level === 'free') return;
      await this.#reserve.shrinkTo(reserveBytes / 2);
      if (this.#remainingBytes > this.#floorBytes * HYSTERESIS) this.#setLevel('full');
    });
  }

  /** Frees a part of the reserve file after an essential write has failed. Returns false if none was left. */
  async release(): Promise<boolean> {
    if (this.#options.reserveBytes === 0) return false;
    this.markFull();
    return this.#mutex.run(async () => {
      // The level must be up to date first, or other appends could take the space.
      await this.#measure();
      return this.#reserve.halve();
    });
  }

  /** Runs `write`, and repeats it with more of the reserve for as long as it finds no space. */
  async withReserve<T>(write: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await write();
      } catch (error) {
        if (!isCausedByFullDisk(error) || !(await this.release())) throw error;
      }
    }
  }

  /** Resolves if 1 MiB can be written, if need be in the reserve. Rejects with the disk's error otherwise. */
  probe(): Promise<void> {
    return this.withReserve(() => this.#mutex.run(() => this.#writeProbe(PROBE_BYTES)));
  }

  async #measure(): Promise<void> {
    const { disk, reserveBytes, pendingBytes } = this.#options;
    const heldBytes = await this.#reserve.sizeBytes();
    const writtenBytes = this.#chargedBytes - pendingBytes();
    const { totalBytes, usableBytes } = (await disk.space()) ?? { totalBytes: 0, usableBytes: Infinity };
    const marginBytes = Math.min(MAX_MARGIN_BYTES, Math.max(reserveBytes / 2, totalBytes * MARGIN_OF_DISK));
    // Elastic file systems report exabytes.
    this.#totalBytes = Math.min(totalBytes, Number.MAX_SAFE_INTEGER);
    this.#headroomBytes = Math.ceil(reserveBytes + marginBytes);
    this.#lastByte = writtenBytes + usableBytes + heldBytes;
    this.charge(0);
    this.#peakBytes = this.#level === 'free' ? 0 : Math.max(this.#peakBytes, this.#remainingBytes);
  }

  /** Completes the reserve file. A full disk is free again if it then proves to have more room. */
  async #refill(): Promise<void> {
    const wasFull = this.#level !== 'free';
    try {
      await this.#reserve.growTo(this.#options.reserveBytes);
      if (!wasFull) return;
      await this.#writeProbe(Math.min(PROBE_BYTES, this.#headroomBytes - this.#options.reserveBytes));
      this.#peakBytes = 0;
      this.#setLevel('free');
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      this.markFull();
    }
  }

  async #writeProbe(sizeBytes: number): Promise<void> {
    const { disk, directory } = this.#options;
    const path = `${directory}/${PROBE_FILE}`;
    const file = await disk.open(path, 'create');
    try {
      await writeFully(file, [new Uint8Array(sizeBytes)], 0);
    } finally {
      await file.close();
      await disk.removeFile(path);
    }
  }

  #setLevel(level: SpaceLevel): void {
    if (level === this.#level) return;
    this.#level = level;
    this.#options.onLevel();
  }
}
