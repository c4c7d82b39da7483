// Damages files that a node can rebuild, while it is down. No record is lost, so every checker applies as
// usual. Producer snapshots are left alone, because the producers of deleted records are only there.

import { fileDamages } from '../../ports/file-damage.ts';
import { type SimDisk } from '../../ports/sim-disk.ts';
import { type SimPrng } from '../../ports/sim-prng.ts';

const patterns = {
  indexes: /\.(time|txn|search)?index$/,
  'aborted-indexes': /\.txnindex$/,
  'time-indexes': /\.timeindex$/,
  'leader-epochs': /leader-epoch-checkpoint$/,
  'high-watermarks': /^replication-offset-checkpoint$/,
  manifests: /(manifest\.tmp|\.txnindex)$/,
  'topic-ids': /partition\.metadata$/,
  checkpoints: /^[a-z-]+-checkpoint$/,
} as const;

export type DamagedFileKind = keyof typeof patterns;
export const damagedFileKinds = Object.keys(patterns) as readonly DamagedFileKind[];

/** These are restored from each other. */
const COPIES: ReadonlySet<DamagedFileKind> = new Set(['manifests', 'topic-ids', 'checkpoints']);

/** The damage to the disk of one machine. */
export class DamagedFiles {
  #next: { readonly kind: DamagedFileKind; readonly prng: SimPrng } | undefined;
  #hasLostCopy = false;

  /** Takes effect before the next process starts. */
  plan(kind: DamagedFileKind, prng: SimPrng): void {
    this.#next = { kind, prng };
  }

  /** Returns the number of damaged files. */
  apply(disk: SimDisk): number {
    if (this.#next === undefined) return 0;
    const { kind, prng } = this.#next;
    this.#next = undefined;
    const paths = [...disk.contents().keys()];
    if (COPIES.has(kind)) {
      // After a crash, a manifest may be outdated or withdrawn. The checkpoints then have the only copy.
      if (this.#hasLostCopy || (kind === 'checkpoints' && !paths.includes('.clean-shutdown'))) return 0;
      this.#hasLostCopy = true;
    }
    const damaged = paths.filter((path) => patterns[kind].test(path));
    for (const path of damaged) disk.damage(path, fileDamages[prng.below(fileDamages.length)]!);
    return damaged.length;
  }
}
