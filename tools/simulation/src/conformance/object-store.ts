// Conformance cases for ObjectStore, real or simulated.

import assert from 'node:assert/strict';
import {
  ObjectStoreError,
  type ObjectPage,
  type ObjectStore,
  type ObjectStoreErrorCode,
} from '@tidemark/core';
import { assertSameBytes, testPatternBytes, type ConformanceCase } from './case.ts';

export interface ObjectStoreUnderTest {
  /** Returns another client of the same bucket. The test runner closes it. */
  readonly connect: () => ObjectStore;
  /** The most entries that a page of a listing can have. */
  readonly pageEntries: number;
}

const ONE_BYTE = [Uint8Array.of(1)];

async function assertFails(work: Promise<unknown>, code: ObjectStoreErrorCode, key: string): Promise<void> {
  await assert.rejects(work, (error) => {
    assert(error instanceof ObjectStoreError, `must fail with an ObjectStoreError, but ${String(error)}`);
    assert.deepEqual([error.code, error.key], [code, key], error.message);
    return true;
  });
}

/** Returns the sorted folders and `KEY:SIZE` of all pages. */
async function listAll(
  store: ObjectStore,
  folder: string,
  onPage?: (page: ObjectPage) => Promise<unknown>,
): Promise<string[]> {
  const entries: string[] = [];
  let next: string | undefined;
  do {
    const page = await store.list(folder, next);
    assert(page.objects.length + page.folders.length <= 1_000, 'a page has at most 1,000 entries');
    entries.push(...page.folders, ...page.objects.map(({ key, sizeBytes }) => `${key}:${sizeBytes}`));
    await onPage?.(page);
    next = page.next;
  } while (next !== undefined);
  return entries.toSorted();
}

const withStore = (
  name: string,
  run: (store: ObjectStore, subject: ObjectStoreUnderTest) => Promise<void>,
): ConformanceCase<ObjectStoreUnderTest> => ({
  name,
  run: async (make) => {
    const subject = await make();
    await run(subject.connect(), subject);
  },
});

export const objectStoreConformance: readonly ConformanceCase<ObjectStoreUnderTest>[] = [
  withStore('joins the parts, and another client reads any range', async (store, { connect }) => {
    const bytes = testPatternBytes(1_200_000);
    await store.put('a/b', [bytes.subarray(0, 7), new Uint8Array(), bytes.subarray(7)]);
    const reader = connect();
    for (const [from, to] of [
      [0, 1_200_000],
      [0, 1],
      [5, 70_000],
      [1_199_999, 1_200_000],
    ] as const)
      assertSameBytes(await reader.get('a/b', from, to - from), bytes.subarray(from, to), `${from} to ${to}`);
    const into = new Uint8Array(100_000).subarray(3, 70_003);
    await reader.get('a/b', 5, into.length, into);
    assertSameBytes(into, bytes.subarray(5, 70_005), 'the buffer of the caller');
  }),

  withStore('stores an object of thousands of parts, and an empty one', async (store) => {
    const bytes = testPatternBytes(3_000);
    await store.put(
      'many',
      Array.from(bytes, (byte) => Uint8Array.of(byte)),
    );
    await store.put('none', []);
    assertSameBytes(await store.get('many', 0, bytes.length), bytes, 'the object');
    assert.deepEqual(await listAll(store, ''), ['many:3000', 'none:0']);
  }),

  withStore('shares no memory with the caller', async (store) => {
    const part = testPatternBytes(100);
    await store.put('key', [part]);
    part.fill(0);
    (await store.get('key', 0, 100)).fill(0);
    assertSameBytes(await store.get('key', 0, 100), testPatternBytes(100), 'the object');
  }),

  withStore('accepts the same object again, also from two clients at once', async (store, { connect }) => {
    const bytes = testPatternBytes(50_000);
    await Promise.all([store.put('a/key', [bytes]), connect().put('a/key', [bytes])]);
    await store.put('a/key', [bytes]);
    assertSameBytes(await store.get('a/key', 0, bytes.length), bytes, 'the object');
    assert.deepEqual(await listAll(store, 'a/'), ['a/key:50000']);
  }),

  withStore('distinguishes a missing object from one that is too short', async (store) => {
    await store.put('a/key', [testPatternBytes(10)]);
    for (const key of ['a/other', 'b/key']) await assertFails(store.get(key, 0, 1), 'not_found', key);
    for (const position of [0, 5, 10, 20])
      await assertFails(store.get('a/key', position, 11), 'unavailable', 'a/key');
  }),

  withStore('deletes one object, and succeeds if it does not exist', async (store) => {
    for (const key of ['a/1', 'a/10']) await store.put(key, ONE_BYTE);
    for (const key of ['a/1', 'a/1', 'b/c/d']) await store.delete(key);
    await assertFails(store.get('a/1', 0, 1), 'not_found', 'a/1');
    assert.deepEqual(await listAll(store, 'a/'), ['a/10:1']);
  }),

  withStore('lists only the direct children of a folder', async (store) => {
    for (const key of ['top', 'a/1', 'a/b/1', 'a/b/2', 'a/c/d/1', 'ab/1']) await store.put(key, ONE_BYTE);
    assert.deepEqual(await listAll(store, ''), ['a/', 'ab/', 'top:1']);
    assert.deepEqual(await listAll(store, 'a/'), ['a/1:1', 'a/b/', 'a/c/']);
    assert.deepEqual(await listAll(store, 'missing/'), []);
  }),

  withStore('keeps all allowed characters, and names that look like numbers', async (store) => {
    for (const key of ['007', '1e3', '-Az_9=/.x=y.tmp']) await store.put(key, ONE_BYTE);
    assert.deepEqual(await listAll(store, ''), ['-Az_9=/', '007:1', '1e3:1']);
    assert.deepEqual(await listAll(store, '-Az_9=/'), ['-Az_9=/.x=y.tmp:1']);
    assertSameBytes(await store.get('-Az_9=/.x=y.tmp', 0, 1), ONE_BYTE[0]!, 'the object');
  }),

  withStore(
    'lists each entry once, also if objects are deleted between pages',
    async (store, { pageEntries }) => {
      const expected: string[] = [];
      for (let at = 0; at < 2 * pageEntries + 3; at++) {
        const isFolder = at % 3 === 0;
        await store.put(isFolder ? `a/${at}/key` : `a/${at}`, ONE_BYTE);
        expected.push(isFolder ? `a/${at}/` : `a/${at}:1`);
      }
      expected.sort();
      assert.deepEqual(await listAll(store, 'a/'), expected);
      const deleteObjects = async ({ objects }: ObjectPage): Promise<void> => {
        for (const { key } of objects) await store.delete(key);
      };
      assert.deepEqual(await listAll(store, 'a/', deleteObjects), expected);
    },
  ),

  withStore('fails running and later calls of a closed client only', async (store, { connect }) => {
    await store.put('key', ONE_BYTE);
    const calls = (): Promise<void>[] => [
      assertFails(store.put('key', ONE_BYTE), 'unavailable', 'key'),
      assertFails(store.get('key', 0, 1), 'unavailable', 'key'),
      assertFails(store.list('a/'), 'unavailable', 'a/'),
      assertFails(store.delete('other'), 'unavailable', 'other'),
    ];
    const running = calls();
    store.close();
    store.close();
    await Promise.all([...running, ...calls()]);
    assert.deepEqual(await listAll(connect(), ''), ['key:1']);
  }),
];
