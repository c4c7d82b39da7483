// A file with buffered bytes behaves like one without, in any order of its operations.
import { expect } from 'chai';
import { SimClock, SimDisk, SimPrng } from '@tidemark/simulation/storage';
import { BufferedFile } from '../src/disk/buffered-file.ts';
import { WRITE_BUFFER_BYTES, WriteBuffers } from '../src/disk/write-buffers.ts';
import { writeFully } from '../src/disk/write-fully.ts';
import { BLOCK_BYTES } from './journal-scenario.ts';

function buffersOn(clock: SimClock): WriteBuffers {
  return new WriteBuffers({
    clock,
    offline: undefined,
    handleDiskError: (error) => expect.fail(String(error)),
  });
}

async function story(seed: number, clock: SimClock): Promise<void> {
  const prng = new SimPrng(seed);
  const below = (limit: number): number => prng.uint32() % limit;
  const disk = new SimDisk({ clock, prng, shortWriteOneIn: 4 });
  const file = new BufferedFile(await disk.open('file', 'create'), buffersOn(clock));
  const background: Promise<unknown>[] = [];
  let model = Buffer.alloc(0);
  const read = async (position: number, length: number): Promise<void> => {
    const [expected, into] = [model.subarray(position, position + length), Buffer.alloc(length)];
    expect(await file.read(into, position)).to.be.at.least(expected.length);
    expect(into.subarray(0, expected.length).equals(expected), `a read with seed ${seed}`).to.equal(true);
  };
  const sync = async (): Promise<void> => {
    const { length } = model;
    await file.sync();
    expect(disk.fileSizes('', 'file').syncedBytes, `a sync with seed ${seed}`).to.be.at.least(length);
  };
  for (let step = 1; step < 200; step++) {
    const choice = below(20);
    if (choice < 3) background.push(read(Math.max(0, model.length - below(2_000)), below(2_000)));
    else if (choice < 5) background.push(sync());
    else if (choice < 7) await file.sizeBytes().then((size) => expect(size).to.equal(model.length));
    else if (choice < 8) {
      await Promise.all(background.splice(0));
      model = model.subarray(0, Math.max(0, model.length - below(1_000)));
      await Promise.all([file.flush(), file.truncate(model.length)].slice(below(2)));
    } else {
      const parts = [Buffer.alloc(below(400), step), Buffer.alloc(1 + below(400), step + 1)];
      if (!file.buffer(parts, model.length)) await writeFully(file, parts, model.length);
      model = Buffer.concat([model, ...parts]);
    }
  }
  await Promise.all([...background, sync()]);
  expect(model.equals(disk.contents().get('file')!), `the file with seed ${seed}`).to.equal(true);
}

describe('a buffered file', () => {
  it('has the bytes of all appends in its reads and syncs', async () => {
    for (let seed = 1; seed <= 20; seed++) {
      const clock = new SimClock();
      await clock.settle(story(seed, clock));
    }
  });

  it('buffers nothing beyond the memory of its folder, until another file has written its buffer', async () => {
    const [disk, buffers] = [new SimDisk(), buffersOn(new SimClock())];
    const file = await disk.open('file', 'create');
    const fitting = Math.floor(WRITE_BUFFER_BYTES / (BLOCK_BYTES - 1));
    const files = Array.from({ length: fitting + 1 }, () => new BufferedFile(file, buffers));
    const buffer = (each: BufferedFile): boolean => each.buffer([Uint8Array.of(1)], 1);
    expect(files.filter(buffer)).to.have.length(fitting);
    await files[0]!.flush();
    expect(buffer(files.at(-1)!)).to.equal(true);
  });
});
