// Computes what a power failure leaves on a simulated disk. The durable layer always survives. The mode
// decides which unsynced changes survive, in the order in which they were made:
//
//   nothing    none                                 all        all
//   prefix     those before a random change; that change is cut off at a random byte
//   torn-512   those before a random change; a random subset of the 512-byte sectors of that change
//   torn-4096  the same with blocks of 4 KiB
//   reordered  every 4 KiB block, size and name has the state of its own random moment: the disk wrote in any order

import { type Prng } from '@tidemark/core';
import { PAGE_BYTES, type PagedBytes } from './paged-bytes.ts';
import {
  applyDataChange,
  applyNameChange,
  DirectoryNode,
  FileNode,
  type DataChange,
  type NameChange,
  type Inode,
} from './sim-inode.ts';

export const crashModes = ['nothing', 'all', 'prefix', 'torn-512', 'torn-4096', 'reordered'] as const;
export type CrashMode = (typeof crashModes)[number];

interface Cut {
  /** Changes with a lower order survive completely. */
  readonly before: number;
  /** Applies the surviving part of the change at the cut. */
  readonly at: (content: PagedBytes, change: DataChange) => void;
  readonly nameAtCut: boolean;
}

/**
 * Returns a new tree in which the surviving changes are both written and durable. Does not modify the tree
 * under `root`.
 */
export function stateAfterCrash(
  root: DirectoryNode,
  names: readonly NameChange[],
  mode: CrashMode,
  prng: Prng,
): DirectoryNode {
  const copies = new Map<Inode, Inode>();
  const directories = (directory: DirectoryNode): DirectoryNode => {
    const known = copies.get(directory);
    if (known instanceof DirectoryNode) return known;
    const copy = new DirectoryNode();
    copies.set(directory, copy);
    for (const [name, node] of directory.durable) copy.written.set(name, copyOf(node));
    return copy;
  };
  const copyOf = (node: Inode): Inode => {
    const known = copies.get(node);
    if (known !== undefined) return known;
    if (node.kind === 'directory') return directories(node);
    const copy = new FileNode();
    copy.modifiedMs = node.modifiedMs;
    copies.set(node, copy);
    return copy;
  };
  const result = directories(root);
  for (const change of names) {
    for (const { directory, node } of change.entries) {
      directories(directory);
      if (node !== undefined) copyOf(node);
    }
  }

  const cut = mode === 'reordered' ? undefined : cutOf(mode, ordersOf(copies, names), prng);
  for (const change of names) {
    const survives =
      cut === undefined
        ? prng.below(2) === 0
        : change.order < cut.before || (change.order === cut.before && cut.nameAtCut);
    if (survives) applyNameChange(translated(change, copies), 'written');
  }
  for (const [original, copy] of copies) {
    if (original.kind === 'file' && copy.kind === 'file') {
      copy.written = cut === undefined ? reordered(original, prng) : upTo(original, cut);
      copy.durable = copy.written.clone();
    }
  }
  for (const copy of copies.values()) if (copy.kind === 'directory') copy.durable = new Map(copy.written);
  return result;
}

function translated(change: NameChange, copies: ReadonlyMap<Inode, Inode>): NameChange {
  return {
    order: change.order,
    entries: change.entries.map(({ directory, name, node }) => ({
      directory: copies.get(directory) as DirectoryNode,
      name,
      node: node && copies.get(node)!,
    })),
  };
}

/** The orders of all unsynced changes, ascending. */
function ordersOf(copies: ReadonlyMap<Inode, Inode>, names: readonly NameChange[]): number[] {
  const orders = names.map((change) => change.order);
  for (const node of copies.keys()) {
    if (node.kind === 'file') for (const change of node.unsynced) orders.push(change.order);
  }
  return orders.sort((a, b) => a - b);
}

function cutOf(mode: Exclude<CrashMode, 'reordered'>, orders: readonly number[], prng: Prng): Cut {
  const none = (): void => undefined;
  if (mode === 'nothing' || orders.length === 0) return { before: -1, at: none, nameAtCut: false };
  if (mode === 'all') return { before: Infinity, at: none, nameAtCut: false };
  const before = orders[prng.below(orders.length)]!;
  const nameAtCut = prng.below(2) === 0;
  if (mode === 'prefix') {
    return {
      before,
      nameAtCut,
      at: (content, change) => {
        if (change.kind === 'resize') return;
        content.write(change.bytes.subarray(0, prng.below(change.bytes.length + 1)), change.position);
      },
    };
  }
  const blockBytes = mode === 'torn-512' ? 512 : PAGE_BYTES;
  return { before, nameAtCut, at: (content, change) => tear(content, change, blockBytes, prng) };
}

function tear(content: PagedBytes, change: DataChange, blockBytes: number, prng: Prng): void {
  if (change.kind === 'resize') return;
  const end = change.position + change.bytes.length;
  // The new size may be on disk without some of the blocks, which then read as zeros.
  if (prng.below(2) === 0) content.resize(Math.max(content.sizeBytes, end));
  for (let at = change.position; at < end;) {
    const next = Math.min(end, (Math.floor(at / blockBytes) + 1) * blockBytes);
    if (prng.below(2) === 0) {
      content.write(change.bytes.subarray(at - change.position, next - change.position), at);
    }
    at = next;
  }
}

function upTo(file: FileNode, cut: Cut): PagedBytes {
  const content = file.durable.clone();
  for (const change of file.unsynced) {
    if (change.order < cut.before) applyDataChange(content, change);
    else if (change.order === cut.before) cut.at(content, change);
  }
  return content;
}

/** Gives each block the state of a random moment since the last sync, and the size that of another moment. */
function reordered(file: FileNode, prng: Prng): PagedBytes {
  const changes = file.unsynced;
  const content = file.durable.clone();
  if (changes.length === 0) return content;
  // Prefer the first and the last moment: most blocks in a disk's cache are either not written at all or
  // written completely.
  const moment = (): number => {
    const kind = prng.below(4);
    return kind === 0 ? 0 : kind === 1 ? changes.length : prng.below(changes.length + 1);
  };
  const sizes = [content.sizeBytes];
  const blocks = new Set<number>();
  let size = content.sizeBytes;
  for (const change of changes) {
    if (change.kind === 'resize') {
      const cut = Math.min(size, change.sizeBytes);
      for (let at = cut; at < size; at += PAGE_BYTES) blocks.add(Math.floor(at / PAGE_BYTES));
      if (size > cut) blocks.add(Math.floor((size - 1) / PAGE_BYTES));
      size = change.sizeBytes;
    } else {
      const end = change.position + change.bytes.length;
      for (let at = change.position; at < end; at += PAGE_BYTES) blocks.add(Math.floor(at / PAGE_BYTES));
      if (end > change.position) blocks.add(Math.floor((end - 1) / PAGE_BYTES));
      size = Math.max(size, end);
    }
    sizes.push(size);
  }
  for (const block of [...blocks].sort((a, b) => a - b)) {
    content.write(blockAt(file, block, changes.slice(0, moment())), block * PAGE_BYTES);
  }
  content.resize(sizes[moment()]!);
  return content;
}

function blockAt(file: FileNode, block: number, changes: readonly DataChange[]): Uint8Array {
  const start = block * PAGE_BYTES;
  const bytes = new Uint8Array(PAGE_BYTES);
  file.durable.read(bytes, start);
  for (const change of changes) {
    if (change.kind === 'resize') {
      if (change.sizeBytes < start + PAGE_BYTES) bytes.fill(0, Math.max(0, change.sizeBytes - start));
      continue;
    }
    const from = Math.max(start, change.position);
    const to = Math.min(start + PAGE_BYTES, change.position + change.bytes.length);
    if (from < to)
      bytes.set(change.bytes.subarray(from - change.position, to - change.position), from - start);
  }
  return bytes;
}
