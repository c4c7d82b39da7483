// The two layers of a simulated disk: written content, which readers see, and durable content, which survives
// a power failure. The unsynced changes between them are kept in order. `state-after-crash.ts` decides which
// of them survive.

import { PagedBytes } from './paged-bytes.ts';

/** An unsynced change to a file's content. `order` is a sequence number for the whole disk. */
export type DataChange =
  | { readonly order: number; readonly kind: 'write'; readonly position: number; readonly bytes: Uint8Array }
  | { readonly order: number; readonly kind: 'resize'; readonly sizeBytes: number };

export class FileNode {
  readonly kind = 'file';
  written = new PagedBytes();
  durable = new PagedBytes();
  unsynced: DataChange[] = [];
  /** Open handles. An unlinked file takes up space until the last one is closed. */
  handles = 0;
  linked = true;
  /** Survives a crash, because file systems write it together with the size. */
  modifiedMs = 0;

  /** A file whose content is durable. */
  static with(bytes: Uint8Array, modifiedMs: number): FileNode {
    const node = new FileNode();
    node.written.write(bytes, 0);
    node.durable = node.written.clone();
    node.modifiedMs = modifiedMs;
    return node;
  }

  /** A copy without open handles. */
  copy(): FileNode {
    const node = new FileNode();
    node.written = this.written.clone();
    node.durable = this.durable.clone();
    node.unsynced = [...this.unsynced];
    node.linked = this.linked;
    node.modifiedMs = this.modifiedMs;
    return node;
  }

  /** Makes all changes before `order` durable. */
  commit(order: number): void {
    const { unsynced } = this;
    let done = 0;
    while (done < unsynced.length && unsynced[done]!.order < order)
      applyDataChange(this.durable, unsynced[done++]!);
    if (done > 0) unsynced.splice(0, done);
  }

  /**
   * Simulates a failed sync. Changes before `order` are lost permanently, and no later sync restores them.
   * The file keeps its size. Lost pages read as they were last on disk, or as zeros (Rebello et al., ATC
   * 2020).
   */
  dropUnsynced(order: number): void {
    this.unsynced = this.unsynced.filter((change) => change.order >= order);
    const { sizeBytes } = this.written;
    this.written = this.durable.clone();
    for (const change of this.unsynced) applyDataChange(this.written, change);
    this.written.resize(sizeBytes);
  }
}

export class DirectoryNode {
  readonly kind = 'directory';
  written = new Map<string, Inode>();
  durable = new Map<string, Inode>();
}

export type Inode = FileNode | DirectoryNode;

/** An unsynced change of names. All entries take effect together. An undefined `node` removes the name. */
export interface NameChange {
  readonly order: number;
  readonly entries: readonly {
    readonly directory: DirectoryNode;
    readonly name: string;
    readonly node: Inode | undefined;
  }[];
}

/** Copies both layers of a tree, and its unsynced changes. */
export function copyTree(
  root: DirectoryNode,
  names: readonly NameChange[],
): { root: DirectoryNode; names: NameChange[] } {
  const copies = new Map<Inode, Inode>();
  const copyOf = <T extends Inode>(node: T): T => {
    if (!copies.has(node)) copies.set(node, node.kind === 'file' ? node.copy() : copyDirectory(node));
    return copies.get(node) as T;
  };
  const copyDirectory = (directory: DirectoryNode): DirectoryNode => {
    const copy = new DirectoryNode();
    for (const layer of ['written', 'durable'] as const)
      for (const [name, node] of directory[layer]) copy[layer].set(name, copyOf(node));
    return copy;
  };
  return {
    root: copyOf(root),
    names: names.map(({ order, entries }) => ({
      order,
      entries: entries.map(({ directory, name, node }) => ({
        directory: copyOf(directory),
        name,
        node: node && copyOf(node),
      })),
    })),
  };
}

export function applyDataChange(content: PagedBytes, change: DataChange): void {
  if (change.kind === 'write') content.write(change.bytes, change.position);
  else content.resize(change.sizeBytes);
}

export function applyNameChange(change: NameChange, layer: 'written' | 'durable'): void {
  for (const { directory, name, node } of change.entries) {
    if (node === undefined) directory[layer].delete(name);
    else directory[layer].set(name, node);
  }
}
