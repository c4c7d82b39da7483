// Conformance cases for the Disk operations on names: directories, lists, renames, removals, locks, and paths
// that leave the root.

import assert from 'node:assert/strict';
import { type Disk } from '@tidemark/core';
import {
  assertDiskError,
  testPatternBytes,
  assertSameBytes,
  writeAll,
  type ConformanceCase,
} from './case.ts';

async function put(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(path, 'create');
  await writeAll(file, [bytes], 0);
  await file.close();
}

async function get(disk: Disk, path: string): Promise<Uint8Array> {
  const file = await disk.open(path, 'read');
  const bytes = new Uint8Array(await file.sizeBytes());
  await file.read(bytes, 0);
  await file.close();
  return bytes;
}

const named = (name: string, check: (disk: Disk) => Promise<void>): ConformanceCase<Disk> => ({
  name,
  run: async (make) => check(await make()),
});

export const diskNameConformance: readonly ConformanceCase<Disk>[] = [
  named('starts empty', async (disk) => {
    assert.deepEqual(await disk.list(''), []);
    assert.deepEqual(await disk.list('.'), []);
    assert.equal((await disk.stat(''))?.kind, 'directory');
  }),
  named(
    'opens only existing files for reading and writing, and does not truncate an existing file in create mode',
    async (disk) => {
      await assertDiskError(disk.open('file', 'read'), ['ENOENT'], 'read');
      await assertDiskError(disk.open('file', 'write'), ['ENOENT'], 'write');
      await assertDiskError(disk.open('folder/file', 'create'), ['ENOENT'], 'create in a missing directory');
      await put(disk, 'file', testPatternBytes(100));
      await put(disk, 'file', testPatternBytes(10, 1));
      const expected = testPatternBytes(100);
      expected.set(testPatternBytes(10, 1));
      assertSameBytes(await get(disk, 'file'), expected, 'content');
      const file = await disk.open('file', 'write');
      await writeAll(file, [testPatternBytes(1, 2)], 0);
      const one = new Uint8Array(1);
      assert.equal(await file.read(one, 0), 1);
      assertSameBytes(one, testPatternBytes(1, 2), 'read through a writing handle');
      await file.close();
    },
  ),
  named('rejects opening a directory, and using a file as a directory', async (disk) => {
    await disk.makeDirectory('folder');
    for (const mode of ['read', 'write', 'create'] as const) {
      await assertDiskError(disk.open('folder', mode), ['EINVAL'], mode);
    }
    await put(disk, 'file', testPatternBytes(1));
    await assertDiskError(disk.open('file/below', 'read'), ['ENOENT'], 'below a file');
    await assertDiskError(disk.list('file'), ['ENOENT'], 'list a file');
    assert.equal(await disk.stat('file/below'), undefined);
  }),
  named('lists names and kinds, sorted by code unit', async (disk) => {
    const names = ['b', 'a', '10', '9', 'Z', '_', 'a-1', 'a.log', 'ä', '00000000000000000000.log'];
    for (const name of names) await put(disk, name, testPatternBytes(1));
    await disk.makeDirectory('a-0/inner');
    await put(disk, 'a-0/inner/hidden', testPatternBytes(1));
    const expected = [...names.map((name) => ({ name, kind: 'file' })), { name: 'a-0', kind: 'directory' }];
    assert.deepEqual(
      await disk.list(''),
      expected.sort((a, b) => (a.name < b.name ? -1 : 1)),
    );
    assert.deepEqual(await disk.list('a-0'), [{ name: 'inner', kind: 'directory' }]);
    await assertDiskError(disk.list('missing'), ['ENOENT'], 'list a missing directory');
  }),
  named(
    'creates directories with their parents, accepts existing directories, and does not replace a file',
    async (disk) => {
      await disk.makeDirectory('a/b/c');
      await disk.makeDirectory('a/b/c');
      await disk.makeDirectory('a');
      await Promise.all([disk.makeDirectory('x/y/1'), disk.makeDirectory('x/y/2')]);
      assert.deepEqual(
        (await disk.list('x/y')).map((entry) => entry.name),
        ['1', '2'],
      );
      assert.equal((await disk.stat('a/b/c'))?.kind, 'directory');
      await put(disk, 'file', testPatternBytes(1));
      await assertDiskError(disk.makeDirectory('file'), ['EEXIST'], 'over a file');
      await assertDiskError(disk.makeDirectory('file/below'), ['EEXIST', 'ENOENT'], 'below a file');
      assertSameBytes(await get(disk, 'file'), testPatternBytes(1), 'the file');
    },
  ),
  named('returns kind and size, or undefined for a missing file', async (disk) => {
    assert.equal(await disk.stat('nothing'), undefined);
    assert.equal(await disk.stat('no/thing'), undefined);
    await put(disk, 'file', testPatternBytes(1_234));
    const { kind, sizeBytes } = (await disk.stat('file'))!;
    assert.deepEqual({ kind, sizeBytes }, { kind: 'file', sizeBytes: 1_234 });
    await disk.makeDirectory('folder');
    assert.equal((await disk.stat('folder'))?.kind, 'directory');
  }),
  named('returns the modification time, which a rename keeps and callers can set', async (disk) => {
    await put(disk, 'file', testPatternBytes(10));
    const written = (await disk.stat('file'))!.modifiedMs;
    assert(Number.isSafeInteger(written) && written > 1e12, `modified at ${written}`);
    await disk.setModified('file', 1_234_567_890_123);
    await disk.rename('file', 'renamed');
    assert.equal((await disk.stat('renamed'))?.modifiedMs, 1_234_567_890_123);
    await put(disk, 'renamed', testPatternBytes(20));
    assert.equal((await disk.stat('renamed'))!.modifiedMs >= written, true);
    await assertDiskError(disk.setModified('missing', 0), ['ENOENT'], 'a missing file');
  }),
  named('renames a file, replacing the target', async (disk) => {
    await put(disk, 'from', testPatternBytes(100, 1));
    await put(disk, 'to', testPatternBytes(5_000, 2));
    await disk.rename('from', 'to');
    assertSameBytes(await get(disk, 'to'), testPatternBytes(100, 1), 'target');
    assert.equal(await disk.stat('from'), undefined);
    await disk.rename('to', 'to');
    assertSameBytes(await get(disk, 'to'), testPatternBytes(100, 1), 'renamed to itself');
    await disk.makeDirectory('folder');
    await disk.rename('to', 'folder/moved');
    assertSameBytes(await get(disk, 'folder/moved'), testPatternBytes(100, 1), 'in another directory');
    await assertDiskError(disk.rename('to', 'elsewhere'), ['ENOENT'], 'a missing source');
    await assertDiskError(
      disk.rename('folder/moved', 'missing/name'),
      ['ENOENT'],
      'into a missing directory',
    );
  }),
  named(
    'renames a directory with its contents, but does not replace a directory that is not empty',
    async (disk) => {
      await disk.makeDirectory('old/inner');
      await put(disk, 'old/inner/file', testPatternBytes(10));
      await disk.rename('old', 'new');
      assertSameBytes(await get(disk, 'new/inner/file'), testPatternBytes(10), 'content');
      assert.equal(await disk.stat('old'), undefined);
      await disk.makeDirectory('full/inner');
      await assertDiskError(disk.rename('new', 'full'), ['EEXIST'], 'over a directory that is not empty');
      await assertDiskError(disk.rename('new', 'new/inner/deeper'), ['EINVAL'], 'into itself');
      assertSameBytes(
        await get(disk, 'new/inner/file'),
        testPatternBytes(10),
        'content after the rejected operations',
      );
    },
  ),
  named('keeps file handles valid when the file is renamed', async (disk) => {
    const file = await disk.open('before', 'create');
    await writeAll(file, [testPatternBytes(10)], 0);
    await disk.rename('before', 'after');
    await writeAll(file, [testPatternBytes(10, 1)], 10);
    await file.close();
    assert.equal((await disk.stat('after'))?.sizeBytes, 20);
  }),
  named('removes a file, and fails if it is missing or a directory', async (disk) => {
    await put(disk, 'file', testPatternBytes(10));
    await disk.removeFile('file');
    assert.equal(await disk.stat('file'), undefined);
    assert.deepEqual(await disk.list(''), []);
    await assertDiskError(disk.removeFile('file'), ['ENOENT'], 'again');
    await assertDiskError(disk.removeFile('missing/file'), ['ENOENT'], 'in a missing directory');
    await disk.makeDirectory('folder');
    await assertDiskError(disk.removeFile('folder'), ['EINVAL'], 'a directory');
    assert.equal((await disk.stat('folder'))?.kind, 'directory');
  }),
  named('removes a directory with its contents, and ignores a missing directory', async (disk) => {
    await disk.makeDirectory('a/b/c');
    await put(disk, 'a/file', testPatternBytes(10));
    await put(disk, 'a/b/c/file', testPatternBytes(10));
    await put(disk, 'ab', testPatternBytes(10));
    await disk.removeTree('a');
    assert.deepEqual(await disk.list(''), [{ name: 'ab', kind: 'file' }]);
    await disk.removeTree('a');
    await disk.removeTree('a/b');
    await assertDiskError(disk.removeTree(''), ['EINVAL'], 'the root itself');
    assert.equal((await disk.list('')).length, 1);
  }),
  named('syncs existing directories, and fails for missing ones', async (disk) => {
    await disk.makeDirectory('folder');
    await put(disk, 'folder/file', testPatternBytes(10));
    await disk.syncDirectory('folder');
    await disk.syncDirectory('');
    await assertDiskError(disk.syncDirectory('missing'), ['ENOENT'], 'a missing directory');
  }),
  named('locks a directory exclusively until the lock is released', async (disk) => {
    await disk.makeDirectory('a');
    await disk.makeDirectory('b');
    const lock = await disk.lockDirectory('a');
    await assertDiskError(disk.lockDirectory('a'), ['ELOCKED'], 'a second lock');
    await assertDiskError(disk.lockDirectory('./a/'), ['ELOCKED'], 'the same directory by another path');
    const other = await disk.lockDirectory('b');
    await other.release();
    await lock.release();
    await lock.release();
    const again = await disk.lockDirectory('a');
    await lock.release();
    await assertDiskError(disk.lockDirectory('a'), ['ELOCKED'], 'after a stale release');
    await again.release();
    await assertDiskError(disk.lockDirectory('missing'), ['ENOENT'], 'a missing directory');
  }),
  named(
    'does not list the lock, and locking does not affect other operations in the directory',
    async (disk) => {
      await disk.makeDirectory('a');
      await put(disk, 'a/file', testPatternBytes(10));
      const lock = await disk.lockDirectory('a');
      assert.deepEqual(await disk.list('a'), [{ name: 'file', kind: 'file' }]);
      await put(disk, 'a/other', testPatternBytes(10));
      await lock.release();
      assert.deepEqual(
        (await disk.list('a')).map((entry) => entry.name),
        ['file', 'other'],
      );
    },
  ),
  named('rejects paths outside the root', async (disk) => {
    await disk.makeDirectory('folder');
    await put(disk, 'inside', testPatternBytes(1));
    for (const path of ['..', '../outside', 'folder/../../outside', '/outside', 'folder/..', 'a\0b']) {
      const rejected = (work: Promise<unknown>, what: string): Promise<void> =>
        assertDiskError(work, ['EACCES'], `${what} ${JSON.stringify(path)}`);
      await rejected(disk.open(path, 'create'), 'open');
      await rejected(disk.list(path), 'list');
      await rejected(disk.makeDirectory(path), 'makeDirectory');
      await rejected(disk.rename('inside', path), 'rename to');
      await rejected(disk.rename(path, 'inside'), 'rename from');
      await rejected(disk.removeFile(path), 'removeFile');
      await rejected(disk.removeTree(path), 'removeTree');
      await rejected(disk.stat(path), 'stat');
      await rejected(disk.syncDirectory(path), 'syncDirectory');
      await rejected(disk.lockDirectory(path), 'lockDirectory');
    }
    assertSameBytes(await get(disk, 'inside'), testPatternBytes(1), 'the file in the root');
  }),
  named('accepts names that contain two dots', async (disk) => {
    await put(disk, '..name', testPatternBytes(1));
    await put(disk, 'na..me', testPatternBytes(1));
    await put(disk, '...', testPatternBytes(1));
    assert.deepEqual(
      (await disk.list('')).map((entry) => entry.name),
      ['...', '..name', 'na..me'],
    );
  }),
];
