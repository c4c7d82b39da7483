import { mkdir, mkdtemp, readdir, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { FolderStore } from '@tidemark/object-store';
import { objectStoreConformance } from '@tidemark/simulation';
import { outcomeOf } from './fake-server.ts';

describe('FolderStore', () => {
  const parts = [Uint8Array.of(1)];
  const pageEntries = 4;
  let parent: string;
  let root: string;
  const connect = (): FolderStore => new FolderStore({ root, timeoutMs: 30_000, pageEntries });
  beforeEach(async () => {
    parent = await mkdtemp(join(tmpdir(), 'tidemark-objects-'));
    root = join(parent, 'objects');
    await mkdir(root);
  });
  afterEach(() => rm(parent, { recursive: true, maxRetries: 3 }));

  for (const { name, run } of objectStoreConformance) it(name, () => run(() => ({ connect, pageEntries })));

  it('leaves nothing behind when clients create and prune the same folders', async () => {
    const churn = async (key: string): Promise<void> => {
      const store = connect();
      for (let round = 0; round < 15; round++) {
        await store.put(key, parts);
        await store.get(key, 0, 1);
        await store.delete(key);
      }
    };
    await Promise.all(['a/b/c/1', 'a/b/c/2', 'a/d/3'].map(churn));
    expect(await readdir(root)).to.deep.equal([]);
  });

  it('removes what a crash has left, but not the upload of another process', async () => {
    await mkdir(join(root, 'a/b'), { recursive: true });
    for (const name of ['~upload-old', '~upload-new']) await writeFile(join(root, name), '');
    await utimes(join(root, '~upload-old'), 0, 0);
    await connect().list('a/b/');
    expect(await readdir(root)).to.deep.equal(['~upload-new']);
    expect((await connect().list('')).objects).to.deep.equal([]);
  });

  it('removes the temporary file of a failed upload', async () => {
    await connect().put('a', parts);
    expect(await outcomeOf(connect().put('a/b', parts))).to.match(/^rejected/);
    expect(await readdir(root)).to.deep.equal(['a']);
  });

  it('does not take a root that has disappeared for an empty store', async () => {
    const store = connect();
    await store.put('a', parts);
    await rm(root, { recursive: true });
    const calls = [store.get('a', 0, 1), store.list(''), store.put('b', parts), store.delete('a')];
    for (const outcome of await Promise.all(calls.map(outcomeOf)))
      expect(outcome).to.match(/^rejected.*mount/);
  });

  it('does not create a missing root, and works once it is mounted', async () => {
    await rm(root, { recursive: true });
    const store = connect();
    for (const call of [() => store.list(''), () => store.put('a/b', parts), () => store.get('a', 0, 1)])
      expect(await outcomeOf(call())).to.match(/^rejected.*mount/);
    expect(await readdir(parent)).to.deep.equal([]);
    await mkdir(root);
    await store.put('a/b', parts);
  });

  it('rejects keys outside the root', async () => {
    for (const key of ['../a', '/a', 'a/../../b', ''])
      expect(await outcomeOf(connect().get(key, 0, 1))).to.match(/^rejected/);
  });
});
