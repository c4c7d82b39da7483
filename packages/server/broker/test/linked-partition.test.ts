// The simulated disk has no symbolic links.

import { mkdtemp, readdir, rename, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { topicIdFromBytes } from '@tidemark/core';
import { defaultLogConfig, LogManager } from '@tidemark/log';
import { SimClock, SimPrng } from '@tidemark/simulation';
import { expect } from 'chai';
import { NodeDisk } from '../src/disk/node-disk.ts';

describe('a partition directory that is a symbolic link', () => {
  let root: string;
  beforeEach(async () => (root = await mkdtemp(join(tmpdir(), 'tidemark-link-'))));
  afterEach(() => rm(root, { recursive: true }));

  it('is deleted with the files of its log, but without its target', async () => {
    const options = {
      disk: new NodeDisk(root),
      clock: new SimClock(),
      prng: new SimPrng(1),
      directory: 'data',
    };
    const open = (): Promise<LogManager> =>
      LogManager.open({ ...options, onOffline: (cause) => expect.fail(String(cause)) });
    let logManager = await open();
    await logManager.openPartition('t-0', topicIdFromBytes(new Uint8Array(16).fill(7)), defaultLogConfig);
    await logManager.close();
    await rename(join(root, 'data/t-0'), join(root, 'moved'));
    await symlink(join(root, 'moved'), join(root, 'data/t-0'));
    logManager = await open();
    expect(await logManager.deletePartition('t-0')).to.equal(true);
    await logManager.close();
    // The next start completes the deletion.
    await (await open()).close();
    expect(await readdir(join(root, 'moved'))).to.deep.equal([]);
    expect((await readdir(join(root, 'data'))).join()).not.to.contain('t-0');
  });
});
