// The two LevelDB databases of a node, its lock and its metadata store, with each of their files missing,
// empty, truncated and zeroed, and the store with single flipped bits.

import { cp, mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { DiskError } from '@tidemark/core';
import { LevelDbStore } from '../src/disk/leveldb-store.ts';
import { diskError } from '../src/disk/node-disk-errors.ts';
import { NodeDisk } from '../src/disk/node-disk.ts';

const damages: Readonly<Record<string, (path: string) => Promise<void>>> = {
  missing: (path) => rm(path),
  empty: (path) => truncate(path),
  truncated: async (path) => truncate(path, (await readFile(path)).length >> 1),
  zeroed: async (path) => writeFile(path, Buffer.alloc((await readFile(path)).length)),
};
const KEY = Uint8Array.of(1);
const VALUE = Uint8Array.of(2);

describe('a damaged LevelDB database', () => {
  let root: string;
  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'tidemark-level-'));
  });
  afterEach(() => rm(root, { recursive: true, force: true }));

  for (const [what, damage] of Object.entries(damages)) {
    it(`is replaced if it is the lock and a file is ${what}`, async () => {
      const disk = new NodeDisk(root);
      await (await disk.lockDirectory('')).release();
      for (const kind of [/^CURRENT$/, /^MANIFEST/, /\.log$/, /^LOCK$/]) {
        const names = await readdir(join(root, '.lock'));
        await damage(
          join(
            root,
            '.lock',
            names.find((name) => kind.test(name))!,
          ),
        );
        const lock = await disk.lockDirectory('');
        expect(await disk.lockDirectory('').catch((cause: unknown) => cause)).to.include({ code: 'ELOCKED' });
        await lock.release();
      }
    });

    it(`keeps the data of a store or reports the damage if a file is ${what}`, async () => {
      const intact = join(root, 'intact');
      const first = await LevelDbStore.open(intact);
      await first.write([{ key: KEY, value: VALUE }], { sync: true });
      await first.close();
      // Opening moves the value from LevelDB's log into a table.
      await (await LevelDbStore.open(intact)).close();
      for (const name of await readdir(intact)) {
        const folder = join(root, name);
        await cp(intact, folder, { recursive: true });
        await damage(join(folder, name));
        const found = await LevelDbStore.open(folder)
          .then((store) => store.get(KEY).finally(() => store.close()))
          .catch((cause: unknown) => cause);
        if (!/^MANIFEST|\.ldb$/.test(name)) expect(found, name).to.deep.equal(VALUE);
        else
          expect(found, name)
            .to.be.instanceOf(DiskError)
            .and.to.have.property('message')
            .that.matches(/EBADMSG \(.+\)/);
      }
    });
  }

  const fileOf = async (kind: RegExp): Promise<string> =>
    join(
      root,
      (await readdir(root)).find((name) => kind.test(name))!,
    );
  const flip = async (path: string, at: number): Promise<void> => {
    const bytes = await readFile(path);
    bytes[at]! ^= 1;
    await writeFile(path, bytes);
  };
  /**
   * Writes the keys from 0 to 99 one by one. They fill several blocks of the write-ahead log, and later of a
   * table.
   */
  const fill = async (): Promise<void> => {
    const store = await LevelDbStore.open(root);
    for (let key = 0; key < 100; key++) {
      await store.write([{ key: Uint8Array.of(key), value: new Uint8Array(1_010) }], { sync: false });
    }
    await store.close();
  };
  const keys = async (): Promise<number[]> => {
    const store = await LevelDbStore.open(root);
    const iterator = store.iterate({ from: Uint8Array.of(0), to: Uint8Array.of(100) });
    const entries = await iterator.next(Infinity);
    await iterator.close();
    await store.close();
    return entries.map(({ key }) => key[0]!);
  };

  it('is not opened if one bit of a table has flipped', async () => {
    await fill();
    expect(await keys()).to.have.length(100);
    const table = await fileOf(/\.ldb$/);
    for (const at of [500, 50_000, (await readFile(table)).length - 100]) {
      await flip(table, at);
      expect(await keys().catch((cause: unknown) => cause)).to.include({ code: 'EBADMSG' });
      await flip(table, at);
    }
    expect(await keys()).to.have.length(100);
  });

  it('has no write that follows a damaged one', async () => {
    await fill();
    await flip(await fileOf(/\.log$/), 3_500);
    expect(await keys()).to.deep.equal([0, 1, 2]);
    expect((await readFile(await fileOf(/\.log\.damaged$/))).length).to.be.above(100_000);
  });

  it('is opened after a crash that left an incomplete table and a torn write', async () => {
    await fill();
    await writeFile(join(root, '000099.ldb'), Buffer.alloc(100));
    await truncate(await fileOf(/\.log$/), 32 * 1024 + 10);
    expect(await keys()).to.have.length(31);
    expect((await readdir(root)).join()).not.to.contain('damaged');
  });
});

describe('a disk error', () => {
  const system = (code: string, text: string): Error =>
    Object.assign(new Error(`${code}: ${text}`), { code });

  it('has the message of the system if its code is only similar', () => {
    expect(diskError(system('ESTALE', 'stale file handle'), 'a', 'read').message).to.equal(
      'read a: EIO (ESTALE: stale file handle)',
    );
    expect(diskError(system('EIO', 'i/o error'), 'a', 'read').message).to.equal('read a: EIO');
  });
});
