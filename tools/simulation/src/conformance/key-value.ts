// Conformance cases for KeyValueStore, real or simulated, and cases for stores that can simulate a power
// failure. `breakWrites` causes write errors, because the cases check how the store behaves after them.

import assert from 'node:assert/strict';
import {
  type KeyValueEntry,
  type KeyValueIterator,
  type KeyValueRange,
  type KeyValueStore,
  type KeyValueWrite,
} from '@tidemark/core';
import { assertDiskError, testPatternBytes, assertSameBytes, type ConformanceCase } from './case.ts';

export interface KeyValueStoreUnderTest {
  readonly store: KeyValueStore;
  /** Opens the store again, as the next process would after `close`. */
  readonly reopened: () => Promise<KeyValueStore>;
  /** Makes one of the writes within the next 16 MiB fail. */
  readonly breakWrites: () => void | Promise<void>;
  /** Removes the cause of the failures. Only the store itself still knows that a write has failed. */
  readonly clearFaults: () => void | Promise<void>;
}

export interface CrashableKeyValueStore {
  readonly store: KeyValueStore;
  /** Returns one possible outcome of a power failure at this moment. The store itself continues. */
  readonly survivor: (seed: number) => KeyValueStore;
}

const FULL_KEY_RANGE: KeyValueRange = {
  from: Uint8Array.of(),
  to: new Uint8Array(64).fill(0xff),
};
const CRASH_SEEDS = 60;

const bytesOf = (...bytes: readonly number[]): Uint8Array => Uint8Array.from(bytes);
const put = (key: Uint8Array, value: Uint8Array): KeyValueWrite => ({ key, value });
const removal = (key: Uint8Array): KeyValueWrite => ({ key, value: undefined });
/** A key for a number below 65,536. The keys sort like their numbers. */
const numberedKey = (index: number): Uint8Array => bytesOf(0x6b, index >> 8, index & 0xff);
const hex = (bytes: Uint8Array | undefined): string =>
  bytes === undefined ? 'absent' : [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join('');

async function rest(iterator: KeyValueIterator, maxBytes = 1_000_000): Promise<KeyValueEntry[]> {
  const entries: KeyValueEntry[] = [];
  for (;;) {
    const chunk = await iterator.next(maxBytes);
    if (chunk.length === 0) break;
    entries.push(...chunk);
  }
  await iterator.close();
  return entries;
}

const inHex = (entries: readonly KeyValueEntry[]): string[] =>
  entries.map(({ key, value }) => `${hex(key)}=${hex(value)}`);
const dump = async (store: KeyValueStore, range = FULL_KEY_RANGE): Promise<string[]> =>
  inHex(await rest(store.iterate(range)));

/** A case that needs only a store. */
function onStore(
  name: string,
  run: (store: KeyValueStore, world: KeyValueStoreUnderTest) => Promise<void>,
): ConformanceCase<KeyValueStoreUnderTest> {
  return {
    name,
    run: async (make) => {
      const world = await make();
      await run(world.store, world);
      await world.store.close();
    },
  };
}

const reading: readonly ConformanceCase<KeyValueStoreUnderTest>[] = [
  onStore('reads written values, and distinguishes an empty value from a missing key', async (store) => {
    await store.write([put(numberedKey(1), testPatternBytes(100)), put(numberedKey(2), bytesOf())], {
      sync: true,
    });
    assertSameBytes((await store.get(numberedKey(1)))!, testPatternBytes(100), 'value');
    assert.equal(hex(await store.get(numberedKey(2))), '');
    for (const absent of [numberedKey(3), numberedKey(1).subarray(0, 2), bytesOf(...numberedKey(1), 0)]) {
      assert.equal(await store.get(absent), undefined, `nothing under ${hex(absent)}`);
    }
  }),
  onStore('replaces and removes values, and ignores the removal of a missing key', async (store) => {
    await store.write([put(numberedKey(1), bytesOf(1)), put(numberedKey(2), bytesOf(2))], { sync: false });
    await store.write([put(numberedKey(1), bytesOf(9)), removal(numberedKey(2)), removal(numberedKey(3))], {
      sync: false,
    });
    assert.equal(hex(await store.get(numberedKey(1))), '09');
    assert.equal(await store.get(numberedKey(2)), undefined);
    assert.deepEqual(await dump(store), ['6b0001=09']);
    await store.write([put(numberedKey(2), bytesOf(3))], { sync: false });
    assert.deepEqual(await dump(store), ['6b0001=09', '6b0002=03']);
  }),
  onStore('applies the last write if a batch writes a key twice', async (store) => {
    const [a, b, c] = [numberedKey(1), numberedKey(2), numberedKey(3)];
    await store.write([put(b, bytesOf(1)), put(c, bytesOf(1))], { sync: false });
    await store.write(
      [
        put(a, bytesOf(1)),
        put(a, bytesOf(2)),
        put(b, bytesOf(3)),
        removal(b),
        removal(c),
        put(c, bytesOf(4)),
      ],
      { sync: false },
    );
    assert.deepEqual(await dump(store), ['6b0001=02', '6b0003=04']);
  }),
  onStore('sorts keys by their bytes, with prefixes first', async (store) => {
    const keys = [
      [0x00],
      [0x00, 0x00],
      [0x00, 0xff],
      [0x01],
      [0x09],
      [0x0a],
      [0x31, 0x30],
      [0x39],
      [0x7f, 0xff, 0xff],
      [0x80],
      [0xc3, 0x28],
      [0xef, 0xbf, 0xbd],
      [0xf0, 0x9f, 0x8c],
      [0xff],
      [0xff, 0x00],
    ].map((bytes) => bytesOf(...bytes));
    const shuffled = keys.map((_, at) => keys[(at * 7 + 3) % keys.length]!);
    for (const key of shuffled) await store.write([put(key, key)], { sync: false });
    assert.deepEqual(
      await dump(store),
      keys.map((key) => `${hex(key)}=${hex(key)}`),
    );
    for (const key of keys) assertSameBytes((await store.get(key))!, key, `the value of ${hex(key)}`);
  }),
  onStore('includes the lower bound of a range and excludes the upper bound', async (store) => {
    await store.write(
      Array.from({ length: 10 }, (_, at) => put(numberedKey(at), bytesOf(at))),
      { sync: false },
    );
    const values = async (from: Uint8Array, to: Uint8Array): Promise<string> =>
      (await rest(store.iterate({ from, to }))).map(({ value }) => String(value[0])).join();
    assert.equal(await values(numberedKey(3), numberedKey(6)), '3,4,5');
    assert.equal(await values(bytesOf(...numberedKey(3), 0), bytesOf(...numberedKey(6), 0)), '4,5,6');
    assert.equal(await values(numberedKey(8), bytesOf(0x6c)), '8,9');
    assert.equal(await values(bytesOf(), numberedKey(1)), '0');
    assert.equal(await values(numberedKey(5), numberedKey(5)), '');
    assert.equal(await values(numberedKey(6), numberedKey(3)), '');
    assert.equal(await values(bytesOf(0x6c), bytesOf(0xff)), '');
  }),
  onStore('returns chunks of at most maxBytes, but at least one entry', async (store) => {
    const entries = Array.from({ length: 3_000 }, (_, at) =>
      put(numberedKey(at), testPatternBytes(at % 97 === 0 ? 5_000 : at % 50, at)),
    );
    await store.write(entries, { sync: false });
    for (const maxBytes of [1, 100, 5_000, 100_000, 10_000_000]) {
      const iterator = store.iterate(FULL_KEY_RANGE);
      let at = 0;
      for (;;) {
        const chunk = await iterator.next(maxBytes);
        if (chunk.length === 0) break;
        const bytes = chunk.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
        assert(
          bytes <= maxBytes || chunk.length === 1,
          `returned ${bytes} bytes, above the limit of ${maxBytes}`,
        );
        for (const { key, value } of chunk) {
          assert.equal(hex(key), hex(numberedKey(at)), `entry ${at}`);
          assertSameBytes(value, entries[at]!.value!, `value ${at}`);
          at++;
        }
      }
      assert.equal(at, entries.length, `entries in chunks of ${maxBytes}`);
      assert.equal((await iterator.next(maxBytes)).length, 0, 'next after the end');
      await iterator.close();
    }
  }),
  onStore('stores large values', async (store) => {
    await store.write(
      [put(numberedKey(1), testPatternBytes(3_000_000)), put(numberedKey(2), testPatternBytes(10))],
      {
        sync: true,
      },
    );
    assertSameBytes((await store.get(numberedKey(1)))!, testPatternBytes(3_000_000), 'value');
    const [first, second] = await rest(store.iterate(FULL_KEY_RANGE), 1);
    assertSameBytes(first!.value, testPatternBytes(3_000_000), 'iterated');
    assertSameBytes(second!.value, testPatternBytes(10), 'the next value');
  }),
  onStore('does not share memory with its callers after a call has finished', async (store) => {
    const key = numberedKey(1);
    const value = testPatternBytes(100);
    await store.write([put(key, value)], { sync: false });
    key.fill(0);
    value.fill(0);
    (await store.get(numberedKey(1)))!.fill(1);
    for (const entry of await rest(store.iterate(FULL_KEY_RANGE))) {
      entry.key.fill(2);
      entry.value.fill(2);
    }
    const [entry] = await rest(store.iterate(FULL_KEY_RANGE));
    assertSameBytes(entry!.key, numberedKey(1), 'key');
    assertSameBytes(entry!.value, testPatternBytes(100), 'value');
  }),
];

const ordering: readonly ConformanceCase<KeyValueStoreUnderTest>[] = [
  onStore('iterates over a snapshot, regardless of later writes', async (store) => {
    const entries = Array.from({ length: 100 }, (_, at) => put(numberedKey(at), bytesOf(at)));
    await store.write(entries, { sync: false });
    const before = await dump(store);
    const iterator = store.iterate(FULL_KEY_RANGE);
    const late = store.iterate(FULL_KEY_RANGE);
    await store.write(
      [
        put(numberedKey(0), bytesOf(200)),
        removal(numberedKey(1)),
        put(numberedKey(500), bytesOf(1)),
        put(bytesOf(...numberedKey(2), 1), bytesOf(1)),
      ],
      { sync: false },
    );
    const seen = [...(await iterator.next(1))];
    await store.write(
      [removal(numberedKey(50)), put(numberedKey(51), bytesOf(201)), put(numberedKey(501), bytesOf(1))],
      {
        sync: true,
      },
    );
    seen.push(...(await rest(iterator, 40)));
    assert.deepEqual(inHex(seen), before);
    assert.deepEqual(inHex(await rest(late)), before, 'an iterator that was first read after the writes');
    assert.equal((await dump(store)).length, 101);
  }),
  onStore('applies batches atomically, and readers see all earlier writes', async (store) => {
    const batch = (version: number): KeyValueWrite[] =>
      Array.from({ length: 50 }, (_, at) => put(numberedKey(at), bytesOf(version)));
    const work: Promise<void>[] = [];
    const check = async (iterator: KeyValueIterator, version: number): Promise<void> => {
      const versions = (await rest(iterator)).map(({ value }) => value[0]);
      assert.deepEqual(versions, new Array<number>(version === 0 ? 0 : 50).fill(version));
    };
    for (let version = 0; version < 40; version++) {
      if (version > 0) work.push(store.write(batch(version), { sync: version % 3 === 0 }));
      work.push(check(store.iterate(FULL_KEY_RANGE), version));
      work.push(
        store.get(numberedKey(49)).then((value) => {
          assert.equal(hex(value), version === 0 ? 'absent' : hex(bytesOf(version)));
        }),
      );
    }
    await Promise.all(work);
  }),
  onStore('keeps the order of concurrent writes', async (store) => {
    const work: Promise<void>[] = [];
    for (let at = 0; at < 200; at++) {
      // Mix long and short, synced and unsynced writes, because a short write would be the one to overtake
      // others.
      const value = bytesOf(at, ...testPatternBytes(at % 5 === 0 ? 20_000 : 1));
      work.push(
        store.write([put(numberedKey(1), value), put(numberedKey(at + 2), bytesOf(1))], {
          sync: at % 7 === 0,
        }),
      );
    }
    await Promise.all(work);
    assert.equal((await store.get(numberedKey(1)))?.[0], 199);
    assert.equal((await dump(store)).length, 201);
  }),
  onStore('rejects a batch with an empty key, and accepts later writes', async (store) => {
    const batch = [put(numberedKey(1), bytesOf(1)), put(bytesOf(), bytesOf(1))];
    await assertDiskError(store.write(batch, { sync: false }), ['EINVAL'], 'a batch with an empty key');
    await assertDiskError(
      store.write([removal(bytesOf())], { sync: true }),
      ['EINVAL'],
      'removing the empty key',
    );
    await store.write([put(numberedKey(2), bytesOf(2))], { sync: true });
    assert.deepEqual(await dump(store), ['6b0002=02']);
    assert.equal(await store.get(bytesOf()), undefined);
  }),
  onStore('accepts an empty batch', async (store) => {
    await store.write([], { sync: false });
    await store.write([], { sync: true });
    assert.deepEqual(await dump(store), []);
  }),
];

const ending: readonly ConformanceCase<KeyValueStoreUnderTest>[] = [
  {
    name: 'closes after pending writes, can be closed twice, and has all data when it is reopened',
    run: async (make) => {
      const world = await make();
      const { store } = world;
      await store.write([put(numberedKey(1), testPatternBytes(100)), put(numberedKey(2), bytesOf(1))], {
        sync: false,
      });
      let done = 0;
      const work = Array.from({ length: 20 }, async (_, at) => {
        await store.write([put(numberedKey(10 + at), bytesOf(at))], { sync: at === 0 });
        done++;
      });
      const closing = store
        .close()
        .then(() => assert.equal(done, 20, 'close finished before the pending writes'));
      await Promise.all([...work, closing]);
      await store.close();
      const again = await world.reopened();
      assertSameBytes((await again.get(numberedKey(1)))!, testPatternBytes(100), 'a value');
      assert.equal((await dump(again)).length, 22);
      await again.write([removal(numberedKey(2))], { sync: true });
      assert.equal((await dump(again)).length, 21);
      await again.close();
    },
  },
  {
    name: 'rejects all operations after close, including those of open iterators',
    run: async (make) => {
      const { store } = await make();
      await store.write([put(numberedKey(1), bytesOf(1))], { sync: false });
      const iterator = store.iterate(FULL_KEY_RANGE);
      await store.close();
      await assertDiskError(iterator.next(100), ['EINVAL'], 'next');
      await iterator.close();
      await assertDiskError(
        store.write([put(numberedKey(1), bytesOf(1))], { sync: false }),
        ['EINVAL'],
        'write',
      );
      await assertDiskError(store.get(numberedKey(1)), ['EINVAL'], 'get');
      await assertDiskError(store.iterate(FULL_KEY_RANGE).next(100), ['EINVAL'], 'iterate');
    },
  },
  onStore('can close an iterator twice, and then rejects reads from it', async (store) => {
    await store.write([put(numberedKey(1), bytesOf(1)), put(numberedKey(2), bytesOf(1))], { sync: false });
    const iterator = store.iterate(FULL_KEY_RANGE);
    assert.equal((await iterator.next(1)).length, 1);
    await iterator.close();
    await iterator.close();
    await assertDiskError(iterator.next(1), ['EINVAL'], 'next');
    await store.iterate(FULL_KEY_RANGE).close();
    assert.equal((await dump(store)).length, 2);
  }),
  onStore('rejects all writes after one has failed', async (store, world) => {
    await store.write([put(numberedKey(0), bytesOf(1))], { sync: true });
    await world.breakWrites();
    const value = testPatternBytes(256 * 1024);
    const fails = async (work: Promise<void>, what: string): Promise<void> =>
      assertDiskError(work, ['EIO', 'ENOSPC', 'ENOENT', 'EACCES', 'EROFS', 'EMFILE'], what);
    let broken = false;
    for (let at = 1; at <= 64 && !broken; at++) {
      const write = store.write([put(numberedKey(at), value)], { sync: at % 2 === 0 });
      broken = await write.then(
        () => false,
        () => true,
      );
    }
    assert(broken, 'no write failed');
    const behind = [store.write([put(numberedKey(100), bytesOf(1))], { sync: false })];
    behind.push(store.write([put(numberedKey(101), bytesOf(1))], { sync: true }));
    for (const work of behind) await fails(work, 'a write after the failed one');
    await world.clearFaults();
    await fails(
      store.write([put(numberedKey(102), bytesOf(1))], { sync: false }),
      'a write after the cause of the failure was removed',
    );
    await fails(store.write([], { sync: true }), 'an empty batch');
    for (const at of [100, 101, 102]) assert.equal(await store.get(numberedKey(at)), undefined, `key ${at}`);
  }),
  onStore('rejects the writes that are queued behind a failed one', async (store, world) => {
    await world.breakWrites();
    const value = testPatternBytes(256 * 1024);
    const outcomes: boolean[] = [];
    await Promise.all(
      Array.from({ length: 70 }, async (_, at) => {
        outcomes[at] = await store.write([put(numberedKey(at), value)], { sync: at % 2 === 0 }).then(
          () => true,
          () => false,
        );
      }),
    );
    const first = outcomes.indexOf(false);
    assert(first >= 0, 'no write failed');
    assert.equal(outcomes.lastIndexOf(true), first - 1, `write ${first} failed, and a later one did not`);
  }),
];

export const keyValueConformance: readonly ConformanceCase<KeyValueStoreUnderTest>[] = [
  ...reading,
  ...ordering,
  ...ending,
];

/** Batch `at` of the crash cases. Every batch changes one key, adds one and removes one. */
const scenarioBatch = (at: number): KeyValueWrite[] => [
  put(numberedKey(0), bytesOf(at)),
  put(numberedKey(at + 10), bytesOf(at)),
  removal(numberedKey(at + 5)),
];

/** The expected state after each number of batches, from none to all. */
function scenarioStates(count: number): string[] {
  const entries = new Map<string, string>();
  const states = [''];
  for (let at = 0; at < count; at++) {
    for (const { key, value } of scenarioBatch(at)) {
      if (value === undefined) entries.delete(hex(key));
      else entries.set(hex(key), hex(value));
    }
    states.push(
      [...entries]
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .map(([key, value]) => `${key}=${value}`)
        .join(),
    );
  }
  return states;
}

/** Asserts that each survivor is the state after a number of batches between `durable` and `called`. */
async function survivesWithin(
  world: CrashableKeyValueStore,
  states: readonly string[],
  durable: number,
  called: number,
): Promise<void> {
  for (let seed = 0; seed < CRASH_SEEDS; seed++) {
    const state = (await dump(world.survivor(seed))).join();
    const batches = states.indexOf(state);
    assert(batches >= 0, `seed ${seed}: ${state} is not the state after any number of complete batches`);
    assert(
      batches >= durable && batches <= called,
      `seed ${seed}: ${batches} batches survived, expected ${durable} to ${called}`,
    );
  }
}

export const keyValueCrashConformance: readonly ConformanceCase<CrashableKeyValueStore>[] = [
  {
    name: 'has all synced batches after a crash, and no batch without all earlier ones',
    run: async (make) => {
      const world = await make();
      const states = scenarioStates(24);
      let durable = 0;
      for (let at = 0; at < 24; at++) {
        const sync = at % 6 === 3;
        await world.store.write(scenarioBatch(at), { sync });
        if (sync) durable = at + 1;
        await survivesWithin(world, states, durable, at + 1);
      }
    },
  },
  {
    name: 'makes all earlier batches durable when an empty batch is synced',
    run: async (make) => {
      const world = await make();
      await world.store.write(scenarioBatch(0), { sync: false });
      await world.store.write([], { sync: true });
      await survivesWithin(world, scenarioStates(1), 1, 1);
    },
  },
  {
    name: 'keeps the order of concurrent batches, and finishes a synced write only when it is durable',
    run: async (make) => {
      const world = await make();
      const states = scenarioStates(24);
      let durable = 0;
      const work = Array.from({ length: 24 }, async (_, at) => {
        const sync = at % 5 === 2;
        await world.store.write(scenarioBatch(at), { sync });
        if (!sync) return;
        durable = Math.max(durable, at + 1);
        await survivesWithin(world, states, durable, 24);
      });
      await survivesWithin(world, states, 0, 24);
      await Promise.all(work);
    },
  },
];
