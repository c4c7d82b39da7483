// Syncs of partitions that do not return, on a disk with as few threads as Node's pool can have.

import { expect } from 'chai';
import { deferred, Semaphore } from '@tidemark/async';
import type { Disk, DiskFile } from '@tidemark/core';
import { SimClock, SimDisk } from '@tidemark/simulation';
import { DescriptorCache } from '../src/disk/descriptor-cache.ts';

const THREADS = 4;
const PARTITIONS = Array.from({ length: 100 }, (_, index) => `journal-${index}`);
const BYTE = [Uint8Array.of(1)];

/** Runs each call of a disk on a thread. Syncs outside of `journal` keep theirs until `hang` resolves. */
function withThreads(disk: Disk, hang: () => Promise<void> | undefined): Disk {
  const threads = new Semaphore(THREADS);
  const wrap = <T extends Disk | DiskFile>(target: T): T =>
    new Proxy(target, {
      get(_, name) {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        return (...args: unknown[]) =>
          threads.run(async () => {
            const path = 'path' in target ? target.path : (args[0] as string);
            if (String(name).startsWith('sync') && path.split('/')[0] !== 'journal') await hang();
            const result: unknown = await member.apply(target, args);
            return name === 'open' ? wrap(result as DiskFile) : result;
          });
      },
    });
  return wrap(disk);
}

async function setUp(maxOpenFiles: number) {
  const clock = new SimClock();
  const released = deferred();
  let isHanging = false;
  const cache = new DescriptorCache(
    withThreads(new SimDisk(), () => (isHanging ? released.promise : undefined)),
    clock,
    {
      maxOpenFiles,
      maxSyncs: THREADS / 2,
      urgentDirectories: ['journal'],
      onFailure: (cause) => expect.fail(String(cause)),
      onExhausted: () => undefined,
    },
  );
  const files: DiskFile[] = [];
  for (const name of ['journal', ...PARTITIONS]) {
    await cache.makeDirectory(name);
    files.push(await cache.open(`${name}/file`, 'create'));
    await files.at(-1)!.write(BYTE, 0);
  }
  isHanging = true;
  const [journal, ...segments] = files as [DiskFile, ...DiskFile[]];
  const commit = async (): Promise<void> => {
    await journal.write(BYTE, 1);
    await journal.sync();
    await cache.syncDirectory('journal');
  };
  return { clock, cache, segments, commit, release: () => released.resolve() };
}

describe('a descriptor cache whose syncs of partitions hang', () => {
  it('still reads and writes partitions, and syncs an urgent directory', async () => {
    const { clock, cache, segments, commit, release } = await setUp(2_048);
    const hanging = [
      ...segments.map((file) => file.sync()),
      ...PARTITIONS.map((each) => cache.syncDirectory(each)),
    ];
    await clock.advance(10);
    await clock.settle(segments[0]!.write(BYTE, 1));
    expect(await clock.settle(segments[0]!.read(new Uint8Array(2), 0))).to.equal(2);
    await clock.settle(commit());
    release();
    await clock.settle(Promise.all(hanging));
  });

  it('syncs an urgent directory while all other operations wait for evictions', async () => {
    const { clock, segments, commit, release } = await setUp(32);
    const hanging = segments.map((file) => file.write(BYTE, 1).then(() => file.sync()));
    await clock.advance(10);
    await clock.settle(commit());
    release();
    await clock.settle(Promise.all(hanging));
  });
});
