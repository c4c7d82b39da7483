// Conformance cases for Disk without faults, following the contract in core's `ports/disk.ts`. Crash
// behaviour can only be tested with the simulated disk, which has its own tests.

import assert from 'node:assert/strict';
import { type Disk, type DiskFile } from '@tidemark/core';
import {
  assertDiskError,
  testPatternBytes,
  assertSameBytes,
  writeAll,
  type ConformanceCase,
} from './case.ts';
import { diskNameConformance } from './disk-names.ts';

async function readAll(file: DiskFile): Promise<Uint8Array> {
  const bytes = new Uint8Array(await file.sizeBytes());
  assert.equal(await file.read(bytes, 0), bytes.length);
  return bytes;
}

const concatenated = (parts: readonly Uint8Array[]): Uint8Array =>
  Uint8Array.from(parts.flatMap((part) => [...part]));

/** A case with one new file. */
const onFile = (
  name: string,
  check: (file: DiskFile, disk: Disk) => Promise<void>,
): ConformanceCase<Disk> => ({
  name,
  run: async (make) => {
    const disk = await make();
    const file = await disk.open('file', 'create');
    await check(file, disk);
    await file.close();
  },
});

const fileConformance: readonly ConformanceCase<Disk>[] = [
  onFile('reads written data through the same and another handle', async (file, disk) => {
    assert.equal(file.path, 'file');
    await writeAll(file, [testPatternBytes(10_000)], 0);
    assertSameBytes(await readAll(file), testPatternBytes(10_000), 'same handle');
    const other = await disk.open('file', 'read');
    assertSameBytes(await readAll(other), testPatternBytes(10_000), 'another handle');
    await writeAll(file, [testPatternBytes(10, 1)], 10_000);
    assert.equal(await other.sizeBytes(), 10_010);
    await other.close();
  }),
  onFile('writes through a handle whose writes are durable, which creates no file', async (file, disk) => {
    const durable = await disk.open('file', 'write-through');
    await writeAll(durable, [testPatternBytes(10_000)], 0);
    await durable.close();
    assertSameBytes(await readAll(file), testPatternBytes(10_000), 'another handle');
    await assert.rejects(disk.open('missing', 'write-through'), { code: 'ENOENT' });
  }),
  onFile(
    'writes several buffers in sequence, including empty buffers and thousands of them',
    async (file) => {
      const parts = [
        testPatternBytes(3),
        new Uint8Array(0),
        testPatternBytes(5_000, 1),
        testPatternBytes(1, 2),
      ];
      await writeAll(file, parts, 0);
      assertSameBytes(await readAll(file), concatenated(parts), 'a few parts');
      const many = Array.from({ length: 3_000 }, (_, at) => testPatternBytes(7, at));
      await writeAll(file, many, 100);
      const into = new Uint8Array(21_000);
      assert.equal(await file.read(into, 100), 21_000);
      assertSameBytes(into, concatenated(many), 'many parts');
    },
  ),
  onFile('returns 0 for an empty write, and the file does not grow', async (file) => {
    assert.equal(await file.write([], 50), 0);
    assert.equal(await file.write([new Uint8Array(0)], 50), 0);
    assert.equal(await file.sizeBytes(), 0);
  }),
  onFile('overwrites in place without changing other data', async (file) => {
    await writeAll(file, [testPatternBytes(20_000)], 0);
    await writeAll(file, [testPatternBytes(5_000, 9)], 4_000);
    const expected = testPatternBytes(20_000);
    expected.set(testPatternBytes(5_000, 9), 4_000);
    assertSameBytes(await readAll(file), expected, 'content');
  }),
  onFile('writes only the view of a larger buffer', async (file) => {
    const buffer = testPatternBytes(4_096);
    await writeAll(file, [buffer.subarray(100, 200), buffer.subarray(4_000)], 0);
    assertSameBytes(
      await readAll(file),
      concatenated([buffer.slice(100, 200), buffer.slice(4_000)]),
      'content',
    );
  }),
  onFile('reads into a view without changing the rest of the buffer', async (file) => {
    await writeAll(file, [testPatternBytes(64)], 0);
    const buffer = new Uint8Array(100).fill(0xee);
    assert.equal(await file.read(buffer.subarray(10, 30), 5), 20);
    assertSameBytes(buffer.subarray(10, 30), testPatternBytes(64).subarray(5, 25), 'the view');
    assert(buffer.subarray(0, 10).every((byte) => byte === 0xee));
    assert(buffer.subarray(30).every((byte) => byte === 0xee));
  }),
  onFile('returns fewer bytes than requested only at the end of the file', async (file) => {
    await writeAll(file, [testPatternBytes(300_000)], 0);
    const into = new Uint8Array(200_000);
    assert.equal(await file.read(into, 0), 200_000);
    assert.equal(await file.read(into, 200_000), 100_000);
    assertSameBytes(into.subarray(0, 100_000), testPatternBytes(300_000).subarray(200_000), 'the last part');
    assert.equal(await file.read(into, 299_999), 1);
    assert.equal(await file.read(into, 300_000), 0);
    assert.equal(await file.read(into, 10_000_000), 0);
    assert.equal(await file.read(new Uint8Array(0), 0), 0);
  }),
  onFile('fills the gap before a write with zeros', async (file) => {
    await writeAll(file, [testPatternBytes(10)], 0);
    await writeAll(file, [testPatternBytes(10)], 9_000);
    assert.equal(await file.sizeBytes(), 9_010);
    const bytes = await readAll(file);
    assertSameBytes(bytes.subarray(10, 9_000), new Uint8Array(8_990), 'the gap');
    assertSameBytes(bytes.subarray(9_000), testPatternBytes(10), 'after the gap');
  }),
  onFile('truncates, and extends with zeros instead of the truncated data', async (file) => {
    await writeAll(file, [testPatternBytes(9_000)], 0);
    await file.truncate(4_500);
    assert.equal(await file.sizeBytes(), 4_500);
    assert.equal(await file.read(new Uint8Array(10), 4_500), 0);
    await file.truncate(12_000);
    const bytes = await readAll(file);
    assertSameBytes(
      bytes.subarray(0, 4_500),
      testPatternBytes(9_000).subarray(0, 4_500),
      'the remaining data',
    );
    assertSameBytes(bytes.subarray(4_500), new Uint8Array(7_500), 'the extension');
    await file.truncate(0);
    assert.equal(await file.sizeBytes(), 0);
  }),
  onFile('syncs repeatedly, and syncs an unchanged file', async (file) => {
    await file.sync();
    await writeAll(file, [testPatternBytes(10)], 0);
    await Promise.all([file.sync(), file.sync()]);
    assertSameBytes(await readAll(file), testPatternBytes(10), 'content');
  }),
  onFile('supports concurrent reads and writes', async (file) => {
    const block = 8_192;
    await writeAll(file, [testPatternBytes(32 * block)], 0);
    const work: Promise<unknown>[] = [];
    for (let at = 0; at < 32; at++) {
      work.push(writeAll(file, [testPatternBytes(block, at + 1)], (32 + at) * block));
      const into = new Uint8Array(block);
      work.push(
        file.read(into, at * block).then((length) => {
          assert.equal(length, block);
          assertSameBytes(
            into,
            testPatternBytes(32 * block).subarray(at * block, (at + 1) * block),
            `block ${at}`,
          );
        }),
      );
    }
    await Promise.all(work);
    const bytes = await readAll(file);
    for (let at = 0; at < 32; at++) {
      assertSameBytes(
        bytes.subarray((32 + at) * block, (33 + at) * block),
        testPatternBytes(block, at + 1),
        `written ${at}`,
      );
    }
  }),
  onFile('handles positions past 2^32', async (file) => {
    const position = 2 ** 33 + 5;
    await writeAll(file, [testPatternBytes(10)], position);
    assert.equal(await file.sizeBytes(), position + 10);
    const into = new Uint8Array(20);
    assert.equal(await file.read(into, position), 10);
    assertSameBytes(into.subarray(0, 10), testPatternBytes(10), 'content');
    await file.truncate(0);
  }),
  onFile('rejects invalid positions and sizes', async (file) => {
    for (const bad of [-1, 0.5, Number.NaN, 2 ** 53]) {
      await assertDiskError(file.read(new Uint8Array(1), bad), ['EINVAL'], `read at ${bad}`);
      await assertDiskError(file.write([testPatternBytes(1)], bad), ['EINVAL'], `write at ${bad}`);
      await assertDiskError(file.truncate(bad), ['EINVAL'], `truncate to ${bad}`);
    }
  }),
  onFile('rejects writes through a handle opened for reading', async (file, disk) => {
    await writeAll(file, [testPatternBytes(10)], 0);
    const reader = await disk.open('file', 'read');
    await assertDiskError(reader.write([testPatternBytes(1)], 0), ['EINVAL'], 'write');
    await assertDiskError(reader.truncate(0), ['EINVAL'], 'truncate');
    assertSameBytes(await readAll(reader), testPatternBytes(10), 'content');
    await reader.close();
  }),
  onFile(
    'closes after pending operations have finished, can be closed twice, and then rejects all operations',
    async (file) => {
      const write = file.write([testPatternBytes(100)], 0);
      const closed = file.close();
      assert((await write) > 0);
      await closed;
      await file.close();
      await assertDiskError(file.read(new Uint8Array(1), 0), ['EINVAL'], 'read');
      await assertDiskError(file.write([testPatternBytes(1)], 0), ['EINVAL'], 'write');
      await assertDiskError(file.sync(), ['EINVAL'], 'sync');
      await assertDiskError(file.truncate(0), ['EINVAL'], 'truncate');
      await assertDiskError(file.sizeBytes(), ['EINVAL'], 'sizeBytes');
    },
  ),
  onFile('keeps an open file readable after it is removed or replaced', async (file, disk) => {
    await writeAll(file, [testPatternBytes(10)], 0);
    const other = await disk.open('other', 'create');
    await writeAll(other, [testPatternBytes(10, 1)], 0);
    await other.close();
    await disk.rename('other', 'file');
    assertSameBytes(await readAll(file), testPatternBytes(10), 'the replaced file');
    const renamed = await disk.open('file', 'read');
    await disk.removeFile('file');
    assertSameBytes(await readAll(renamed), testPatternBytes(10, 1), 'the removed file');
    await renamed.close();
  }),
];

export const diskConformance: readonly ConformanceCase<Disk>[] = [...fileConformance, ...diskNameConformance];
