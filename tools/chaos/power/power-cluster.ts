// Three nodes, each on its own loop device, that lose power at the same moment.
import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { NodeDisk } from '@tidemark/broker';
import type { RunContext } from '@tidemark/harness';
import { LocalCluster, type LocalClusterOptions, type LogLine } from '@tidemark/launcher';
import { hasJournalEntries } from '@tidemark/log';
import { LoopDisk } from './loop-disk.ts';

export const NODE_IDS = [1, 2, 3];
/** The root of a disk has `lost+found`. */
const LOG_DIRECTORY = 'data';

type Options = Pick<LocalClusterOptions, 'command' | 'settings' | 'environment'>;

export class PowerCluster {
  readonly #local: LocalCluster;
  readonly #disks: readonly LoopDisk[];
  readonly #signal: AbortSignal;
  #savedImages: string[] = [];
  #cuts = 0;

  private constructor(local: LocalCluster, disks: readonly LoopDisk[], signal: AbortSignal) {
    this.#local = local;
    this.#disks = disks;
    this.#signal = signal;
  }

  /** Prepares the nodes without starting them. They and their disks are removed when the run ends. */
  static async create(options: Options, { folder, defer, signal }: RunContext): Promise<PowerCluster> {
    const disks = NODE_IDS.map((id) => {
      const disk = new LoopDisk(join(folder, `disk-${id}`));
      defer(() => disk.dispose());
      return disk;
    });
    const local = await LocalCluster.create({
      ...options,
      directory: folder,
      nodes: NODE_IDS.map((id, at) => ({
        id,
        settings: { 'log.dirs': join(disks[at]!.path, LOG_DIRECTORY) },
      })),
    });
    const cluster = new PowerCluster(local, disks, signal);
    defer(async () => {
      await local.dispose();
      cluster.takeLogs();
    });
    return cluster;
  }

  get brokers(): string[] {
    return this.#local.nodes.map(({ ports }) => `127.0.0.1:${ports.CLIENT}`);
  }

  get cuts(): number {
    return this.#cuts;
  }

  /** Whether all nodes have a journal. A node creates a new one after each start, once it is busy. */
  async hasJournals(): Promise<boolean> {
    const found = this.#disks.map(({ path }) => hasJournalEntries(new NodeDisk(path), LOG_DIRECTORY));
    return (await Promise.all(found)).every(Boolean);
  }

  /** Resolves when all nodes accept clients, and rejects if one of them ends before. */
  async start(): Promise<void> {
    this.#signal.throwIfAborted();
    await Promise.all(this.#local.nodes.map((node) => node.start()));
  }

  /** Leaves the nodes dead, and their disks as after a power failure. Throws if a node has already ended. */
  async cutPower(): Promise<void> {
    const { nodes } = this.#local;
    const ended = nodes.find(({ isRunning }) => !isRunning);
    if (ended !== undefined) throw new Error(`node ${ended.id} has ended by itself:\n${ended.stderr}`);
    for (const node of nodes) node.freeze();
    this.#cuts++;
    const images = this.#disks.map(({ folder }) => `${folder}-cut-${this.#cuts}.img`);
    try {
      for (const [at, disk] of this.#disks.entries()) disk.saveTo(images[at]!);
    } finally {
      // Ctrl-C also ends a copy. The cleanup would then wait for the frozen nodes when it closes its clients.
      await Promise.all(nodes.map((node) => node.kill()));
    }
    this.#savedImages.push(...images);
    this.#signal.throwIfAborted();
    for (const [at, disk] of this.#disks.entries()) disk.restoreFrom(images[at]!);
  }

  /** Removes the images of the cuts so far. Until then, a failed run keeps them. */
  discardImages(): void {
    for (const image of this.#savedImages) rmSync(image);
    this.#savedImages = [];
  }

  /** Returns what the nodes have logged since the last call, and appends it to their files `node-ID.log`. */
  takeLogs(): LogLine[] {
    return this.#local.nodes.flatMap((node) => {
      const lines = node.takeLog();
      appendFileSync(`${node.directory}.log`, lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
      return lines;
    });
  }
}
