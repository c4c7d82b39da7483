import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { Level } from 'level';
import { DiskError, type KeyValueStore } from '@tidemark/core';
import { keyValueConformance, type KeyValueStoreUnderTest } from '@tidemark/simulation';
import { LevelDbStore, OPERATIONS_PER_TURN } from '../src/disk/leveldb-store.ts';

async function inFolder(work: (folder: string) => Promise<void>): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'tidemark-level-'));
  try {
    await work(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function codeOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => 'done',
    (error: unknown) => (error instanceof DiskError ? error.code : String(error)),
  );
}

const key = (at: number): Uint8Array => Uint8Array.of(0x6b, at >> 8, at & 0xff);

describe('LevelDbStore is a KeyValueStore', () => {
  /**
   * Without its folder, LevelDB cannot create the next log file, which it needs at the latest when the write
   * buffer is full.
   */
  const world = async (folder: string): Promise<KeyValueStoreUnderTest> => ({
    store: await LevelDbStore.open(folder),
    reopened: () => LevelDbStore.open(folder),
    breakWrites: () => rm(folder, { recursive: true }),
    clearFaults: async () => {
      await mkdir(folder);
    },
  });
  for (const { name, run } of keyValueConformance) {
    it(name, () =>
      inFolder(async (folder) => {
        let count = 0;
        await run(() => world(join(folder, `store-${++count}`)));
      }),
    );
  }
});

describe('LevelDbStore', () => {
  it('creates its folder, including parents, and locks it', () =>
    inFolder(async (folder) => {
      const path = join(folder, 'deep', 'metadata');
      const store = await LevelDbStore.open(path);
      expect(await codeOf(LevelDbStore.open(path))).to.equal('ELOCKED');
      await store.close();
      const again = await LevelDbStore.open(path);
      await again.close();
    }));

  it('fills a large write over several turns, and applies it before later reads', () =>
    inFolder(async (folder) => {
      const store = await LevelDbStore.open(folder);
      const keys = Array.from({ length: 3 * OPERATIONS_PER_TURN }, (_, at) => Uint8Array.of(1, at >> 8, at));
      const puts = keys.map((each) => ({ key: each, value: each }));
      let largestCount = 0;
      const restore = wrapped('batch', (batch) => (...given) => {
        largestCount = Math.max(largestCount, (given[0] as unknown[] | undefined)?.length ?? 0);
        return batch(...given);
      });
      const written = store.write([...puts, { key: keys[0]!, value: undefined }], { sync: false });
      const found = await Promise.all([store.get(keys[0]!), store.get(keys.at(-1)!), written]).finally(
        restore,
      );
      expect([found[0], found[1], largestCount]).to.deep.equal([undefined, keys.at(-1), 0]);
      await store.close();
    }));

  it('reports why it cannot open a folder', () =>
    inFolder(async (folder) => {
      await writeFile(join(folder, 'file'), '');
      expect(await codeOf(LevelDbStore.open(join(folder, 'file')))).to.equal('EEXIST');
      const path = join(folder, 'damaged');
      await (await LevelDbStore.open(path)).close();
      await writeFile(join(path, 'CURRENT'), 'MANIFEST-999999\n');
      const failed = await LevelDbStore.open(path).catch((error: unknown) => error);
      expect(failed).to.be.instanceOf(DiskError);
      expect((failed as DiskError).path).to.equal(path);
      expect(((failed as DiskError).cause as Error).message).to.contain('MANIFEST-999999');
    }));

  it('keeps synced and unsynced writes when the process is killed', () =>
    inFolder(async (folder) => {
      const source = new URL('../src/disk/leveldb-store.ts', import.meta.url).href;
      const script = `
        import { LevelDbStore } from ${JSON.stringify(source)};
        const store = await LevelDbStore.open(${JSON.stringify(folder)});
        for (let at = 0; at < 100; at++) {
          await store.write([{ key: Uint8Array.of(1, at), value: Uint8Array.of(at) }], { sync: at === 50 });
        }
        process.kill(process.pid, 'SIGKILL');`;
      const killed = await promisify(execFile)(process.execPath, [
        ...process.execArgv,
        '--input-type=module',
        '--eval',
        script,
      ]).then(
        () => expect.fail('the process outlived SIGKILL'),
        (error: unknown) => error as { signal: string },
      );
      expect(killed.signal).to.equal('SIGKILL');
      const store = await LevelDbStore.open(folder);
      expect(await all(store)).to.have.length(100);
      await store.close();
    }));

  it('reopens the database and accepts writes again after a write failed with ENOSPC', () =>
    inFolder(async (folder) => {
      const store = await LevelDbStore.open(folder);
      await store.write([{ key: key(1), value: key(1) }], { sync: false });
      const iterator = store.iterate({ from: key(0), to: key(100) });
      let opened = 0;
      const restoreOpen = wrapped('open', (open) => (...given) => {
        opened += 1;
        return open(...given);
      });
      const restoreBatch = wrapped('batch', () => () => {
        const cause = new Error(`IO error: ${folder}/000003.log: No space left on device`);
        return Promise.reject(cause);
      });
      const write = { key: key(2), value: key(2) };
      try {
        expect(await codeOf(store.write([write], { sync: true }))).to.equal('ENOSPC');
        expect(opened, 'only reopened by the next write').to.equal(0);
        expect(await store.get(key(1)), 'reads still work').to.deep.equal(key(1));
        restoreBatch();
        await store.write([write], { sync: true });
        expect(opened).to.equal(1);
        expect(await codeOf(iterator.next(100))).to.equal('ENOSPC');
        expect(await all(store)).to.have.length(2);
      } finally {
        restoreBatch();
        restoreOpen();
      }
      await store.close();
    }));

  it('returns plain Uint8Arrays instead of Buffers', () =>
    inFolder(async (folder) => {
      const store = await LevelDbStore.open(folder);
      await store.write([{ key: key(1), value: Buffer.from('value') }], { sync: false });
      const value = await store.get(key(1));
      const [entry] = await all(store);
      for (const bytes of [value!, entry!.key, entry!.value]) {
        expect(Object.getPrototypeOf(bytes)).to.equal(Uint8Array.prototype);
      }
      await store.close();
    }));

  it('combines waiting writes into one batch with one sync, and syncs on an empty batch', () =>
    inFolder(async (folder) => {
      const store = await LevelDbStore.open(folder);
      const sent: [records: number, sync: unknown][] = [];
      const restore = wrapped('batch', (batch) => (records: unknown[], options: { sync: boolean }) => {
        sent.push([records.length, options.sync]);
        return batch(records, options);
      });
      try {
        const work = Array.from({ length: 500 }, (_, at) =>
          store.write([{ key: key(at), value: key(at) }], { sync: at === 250 }),
        );
        await Promise.all(work);
        expect(sent).to.deep.equal([
          [1, false],
          [499, true],
        ]);
        await store.write([], { sync: true });
        expect(sent.at(-1), 'LevelDB syncs only with a record').to.deep.equal([1, true]);
        expect(await all(store)).to.have.length(500);
      } finally {
        restore();
      }
      await store.close();
    }));

  it('returns the value from the time of the get, even if LevelDB reads it later', () =>
    inFolder(async (folder) => {
      const store = await LevelDbStore.open(folder);
      await store.write([{ key: key(1), value: Uint8Array.of(1) }], { sync: false });
      const gate: { open: () => void } = { open: () => undefined };
      const opened = new Promise<void>((resolve) => (gate.open = resolve));
      const restore = wrapped('get', (get) => async (...call: unknown[]) => {
        await opened;
        return get(...call);
      });
      try {
        const before = store.get(key(1));
        await store.write([{ key: key(1), value: Uint8Array.of(2) }], { sync: false });
        gate.open();
        expect(await before).to.deep.equal(Uint8Array.of(1));
        expect(await store.get(key(1))).to.deep.equal(Uint8Array.of(2));
      } finally {
        restore();
      }
      await store.close();
    }));

  it('rejects all writes after a partial write, and keeps the earlier ones @extended', () =>
    inFolder(async (folder) => {
      // A file size limit is the only way to simulate a full disk without special privileges.
      const source = new URL('../src/disk/leveldb-store.ts', import.meta.url).href;
      const script = `
        import { LevelDbStore } from ${JSON.stringify(source)};
        const store = await LevelDbStore.open(${JSON.stringify(folder)});
        const outcome = (work) => work.then(() => 'done', (error) => error.name);
        const value = new Uint8Array(64 * 1024);
        const outcomes = [];
        for (let at = 0; at < 9; at++) {
          outcomes.push(await outcome(store.write([{ key: Uint8Array.of(1, at), value }], { sync: true })));
        }
        const small = { key: Uint8Array.of(2), value: Uint8Array.of(1) };
        outcomes.push(await outcome(store.write([small], { sync: false })));
        console.log(outcomes.join(' '));`;
      const limited = ['-c', `trap '' XFSZ; ulimit -f 512; exec "$@"`, 'bash', process.execPath];
      const node = [...process.execArgv, '--input-type=module', '--eval', script];
      const { stdout } = await promisify(execFile)('bash', [...limited, ...node]);
      expect(stdout.trim()).to.equal(`${'done '.repeat(7)}DiskError DiskError DiskError`);
      const store = await LevelDbStore.open(folder);
      expect((await all(store)).map((entry) => [...entry.key])).to.deep.equal(
        Array.from({ length: 7 }, (_, at) => [1, at]),
      );
      await store.write([{ key: key(1), value: key(1) }], { sync: true });
      await store.close();
    }));
});

type Call = (...call: never[]) => unknown;

/** Wraps a method of the library in all stores. Returns a function that removes the wrapper. */
function wrapped(
  name: 'batch' | 'get' | 'open',
  around: (original: (...call: unknown[]) => unknown) => Call,
): () => void {
  const prototype = Level.prototype as unknown as Record<string, Call | undefined>;
  const original = prototype[name]! as (...call: unknown[]) => unknown;
  // The original method is inherited. This one shadows it until it is deleted.
  prototype[name] = function (this: unknown, ...call: never[]) {
    return around((...inner) => original.apply(this, inner))(...call);
  };
  return () => {
    Reflect.deleteProperty(prototype, name);
  };
}

async function all(store: KeyValueStore) {
  const iterator = store.iterate({ from: Uint8Array.of(0), to: Uint8Array.of(0xff, 0xff) });
  const entries = [];
  for (let chunk = await iterator.next(1e6); chunk.length > 0; chunk = await iterator.next(1e6)) {
    entries.push(...chunk);
  }
  await iterator.close();
  return entries;
}
