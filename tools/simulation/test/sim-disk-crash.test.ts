import { expect } from 'chai';
import fc from 'fast-check';
import { type Disk, type DiskFile } from '@tidemark/core';
import {
  crashModes,
  testPatternBytes,
  SimClock,
  SimDisk,
  SimPrng,
  writeAll,
  type CrashMode,
} from '@tidemark/simulation';

async function durableFile(disk: SimDisk, path: string, bytes: Uint8Array): Promise<DiskFile> {
  const file = await disk.open(path, 'create');
  await writeAll(file, [bytes], 0);
  await file.sync();
  await disk.syncDirectory('');
  return file;
}

/** The file's content after a crash for each seed, or `undefined` if the file is gone. */
function outcomes(disk: SimDisk, path: string, mode: CrashMode, seeds = 300): (Uint8Array | undefined)[] {
  return Array.from({ length: seeds }, (_, seed) => disk.fork(mode, new SimPrng(seed)).contents().get(path));
}

const text = (bytes: Uint8Array | undefined): string =>
  bytes === undefined ? 'absent' : Buffer.from(bytes).toString('latin1').replaceAll('\0', '.');
const bytesOf = (letters: string): Uint8Array => Buffer.from(letters, 'latin1');

describe('SimDisk after a crash', () => {
  it('keeps unsynced changes unsynced in a copy, whatever happens to the original', async () => {
    const disk = new SimDisk();
    const file = await durableFile(disk, 'old', bytesOf('synced'));
    await file.write([bytesOf(' and more')], 6);
    await disk.rename('old', 'new');
    const copy = disk.copy();
    await file.sync();
    await disk.syncDirectory('');
    expect(text(copy.contents().get('new'))).to.equal('synced and more');
    expect(outcomes(copy, 'old', 'nothing', 1).map(text)).to.deep.equal(['synced']);
    await copy.syncDirectory('');
    expect(outcomes(copy, 'new', 'nothing', 1).map(text)).to.deep.equal(['synced']);
  });

  it('loses unsynced data and unsynced names independently', async () => {
    const disk = new SimDisk();
    const named = await disk.open('named', 'create');
    await disk.syncDirectory('');
    await named.write([bytesOf('lost')], 0);
    const synced = await disk.open('synced', 'create');
    await synced.write([bytesOf('kept')], 0);
    await synced.sync();
    await durableFile(disk, 'both', bytesOf('kept'));
    await (await disk.open('late', 'create')).sync();
    expect([...disk.fork('nothing', new SimPrng(1)).contents()].map(([path, bytes]) => [path, text(bytes)]))
      // The last `syncDirectory` came after `synced` was created and before `late`.
      .to.deep.equal([
        ['both', 'kept'],
        ['named', ''],
        ['synced', 'kept'],
      ]);
    expect(disk.fork('all', new SimPrng(1)).contents()).to.deep.equal(disk.contents());
  });

  it('keeps synced content even if it was overwritten without a sync', async () => {
    const disk = new SimDisk();
    const file = await durableFile(disk, 'file', bytesOf('old old old'));
    await file.write([bytesOf('new')], 4);
    expect(text(outcomes(disk, 'file', 'nothing', 1)[0])).to.equal('old old old');
    expect(text(outcomes(disk, 'file', 'all', 1)[0])).to.equal('old new old');
    for (const mode of crashModes) {
      for (const bytes of outcomes(disk, 'file', mode)) {
        expect(text(bytes)).to.match(/^old (old|nld|ned|new) old$/);
      }
    }
  });

  it('includes writes before the sync call, but not those during the sync', async () => {
    const clock = new SimClock();
    const disk = new SimDisk({ clock, latencyMs: (operation) => (operation === 'sync' ? 10 : 1) });
    await clock.settle(
      (async () => {
        const file = await durableFile(disk, 'file', bytesOf('aaaa'));
        await file.write([bytesOf('b')], 0);
        const sync = file.sync();
        await file.write([bytesOf('c')], 1);
        await sync;
      })(),
    );
    expect(text(outcomes(disk, 'file', 'nothing', 1)[0])).to.equal('baaa');
    expect(text(disk.contents().get('file'))).to.equal('bcaa');
  });

  it('keeps the changes up to one point in time in prefix mode', async () => {
    const disk = new SimDisk();
    const a = await durableFile(disk, 'a', bytesOf('....'));
    const b = await durableFile(disk, 'b', bytesOf('....'));
    for (const [at, letter] of ['1', '2', '3', '4'].entries()) {
      await a.write([bytesOf(letter)], at);
      await b.write([bytesOf(letter)], at);
    }
    const seen = new Set<string>();
    for (let seed = 0; seed < 300; seed++) {
      const left = disk.fork('prefix', new SimPrng(seed)).contents();
      seen.add(`${text(left.get('a'))} ${text(left.get('b'))}`);
    }
    expect([...seen].sort()).to.deep.equal([
      '.... ....',
      '1... ....',
      '1... 1...',
      '12.. 1...',
      '12.. 12..',
      '123. 12..',
      '123. 123.',
      '1234 123.',
      '1234 1234',
    ]);
  });

  for (const blockBytes of [512, 4096] as const) {
    it(`tears the interrupted write at ${blockBytes}-byte blocks in torn-${blockBytes} mode`, async () => {
      const disk = new SimDisk();
      const file = await durableFile(disk, 'file', new Uint8Array(10));
      const write = testPatternBytes(4 * blockBytes).map((byte) => byte | 1);
      await file.write([write], 0);
      const patterns = new Set<string>();
      for (const bytes of outcomes(disk, 'file', `torn-${blockBytes}`)) {
        let pattern = '';
        for (let at = 0; at < bytes!.length; at += blockBytes) {
          const block = bytes!.subarray(at, at + blockBytes);
          const isNew = Buffer.compare(block, write.subarray(at, at + blockBytes)) === 0;
          expect(isNew || block.every((byte) => byte === 0), 'each block is complete or missing').to.equal(
            true,
          );
          pattern += isNew ? 'n' : '.';
        }
        patterns.add(pattern);
      }
      expect(patterns.has('nnnn'), 'all blocks').to.equal(true);
      expect(patterns.has('.nnn'), 'the first block missing').to.equal(true);
      expect(patterns.has('n..n'), 'blocks in the middle missing').to.equal(true);
      expect(patterns.size).to.be.greaterThan(16);
    });
  }

  it('restores each block from its own point in time after the last sync in reordered mode', async () => {
    const disk = new SimDisk();
    const file = await durableFile(disk, 'file', bytesOf('0'.repeat(4096 * 3)));
    for (const version of ['1', '2']) await file.write([bytesOf(version.repeat(4096 * 3))], 0);
    const seen = new Set<string>();
    for (const bytes of outcomes(disk, 'file', 'reordered', 500)) {
      seen.add([0, 1, 2].map((block) => text(bytes).slice(block * 4096, block * 4096 + 1)).join(''));
    }
    expect(seen.size, '3 versions of 3 blocks').to.equal(27);
    await file.sync();
    for (const bytes of outcomes(disk, 'file', 'reordered', 50)) expect(text(bytes)).to.match(/^2+$/);
  });

  it('may lose a truncation but keep later writes in reordered mode', async () => {
    const disk = new SimDisk();
    const file = await durableFile(disk, 'file', bytesOf('abcdefgh'));
    await file.truncate(2);
    await file.write([bytesOf('XY')], 2);
    const seen = new Set(outcomes(disk, 'file', 'reordered').map(text));
    expect([...seen].sort()).to.include.members(['abcdefgh', 'abXY', 'ab..']);
  });

  it('renames atomically in every mode', async () => {
    const disk = new SimDisk();
    await durableFile(disk, 'final', bytesOf('old'));
    const temporary = await disk.open('temporary', 'create');
    await temporary.write([bytesOf('new')], 0);
    await temporary.sync();
    await disk.rename('temporary', 'final');
    for (const mode of crashModes) {
      const finals = new Set(outcomes(disk, 'final', mode).map(text));
      expect([...finals].filter((final) => final !== 'old' && final !== 'new')).to.deep.equal([]);
      expect(finals.size, mode).to.equal(mode === 'nothing' || mode === 'all' ? 1 : 2);
    }
    await disk.syncDirectory('');
    for (const mode of crashModes) expect(outcomes(disk, 'final', mode, 20).map(text)).to.include('new');
  });

  it('restores a removed file with its synced content until the directory is synced', async () => {
    const disk = new SimDisk();
    const file = await durableFile(disk, 'file', bytesOf('durable'));
    await file.write([bytesOf('unsynced')], 0);
    await disk.removeFile('file');
    expect(text(outcomes(disk, 'file', 'nothing', 1)[0])).to.equal('durable');
    expect(text(outcomes(disk, 'file', 'all', 1)[0])).to.equal('absent');
    await disk.syncDirectory('');
    for (const mode of crashModes) {
      expect(new Set(outcomes(disk, 'file', mode).map(text))).to.deep.equal(new Set(['absent']));
    }
  });

  it('keeps directories once makeDirectory has returned', async () => {
    const disk = new SimDisk();
    await disk.makeDirectory('a/b');
    expect([...disk.fork('nothing', new SimPrng(1)).contents().keys()]).to.deep.equal(['a/', 'a/b/']);
  });

  it('fails pending operations and open handles with EIO, and releases all locks', async () => {
    const clock = new SimClock();
    const disk = new SimDisk({ clock });
    const file = await clock.settle(disk.open('file', 'create'));
    await clock.settle(disk.lockDirectory(''));
    const underWay = file.write([bytesOf('x')], 0);
    const survivor = disk.crash('all', new SimPrng(1));
    const codes: unknown[] = [];
    const note = (error: { code: unknown }): number => codes.push(error.code);
    const failing = [underWay, file.sync(), file.read(new Uint8Array(1), 0), disk.list('')];
    await clock.settle(Promise.all(failing.map((work: Promise<unknown>) => work.catch(note))));
    expect(codes).to.deep.equal(['EIO', 'EIO', 'EIO', 'EIO']);
    expect(text(survivor.contents().get('file'))).to.equal('');
    await (await survivor.lockDirectory('')).release();
  });

  it('never loses synced data in any mode (property) @extended', async () => {
    const step = fc.oneof(
      fc.record({
        kind: fc.constant('write' as const),
        file: fc.nat(2),
        at: fc.nat(9000),
        bytes: fc.nat(6000),
      }),
      fc.record({ kind: fc.constant('truncate' as const), file: fc.nat(2), at: fc.nat(9000) }),
      fc.record({ kind: fc.constant('sync' as const), file: fc.nat(2) }),
      fc.record({ kind: fc.constant('syncDirectory' as const), file: fc.nat(2) }),
      fc.record({ kind: fc.constant('rename' as const), file: fc.nat(2) }),
    );
    await fc.assert(
      fc.asyncProperty(fc.array(step, { maxLength: 30 }), fc.nat(), async (steps, seed) => {
        const disk: SimDisk = new SimDisk();
        for (const [salt, { kind, file: index, ...rest }] of steps.entries()) {
          const file = await (disk as Disk).open(`file-${index}`, 'create');
          if (kind === 'write' && 'bytes' in rest)
            await file.write([testPatternBytes(rest.bytes, salt)], rest.at);
          if (kind === 'truncate' && 'at' in rest) await file.truncate(rest.at);
          if (kind === 'sync') await file.sync();
          if (kind === 'syncDirectory') await disk.syncDirectory('');
          if (kind === 'rename') await disk.rename(`file-${index}`, `file-${(index + 1) % 3}`);
          await file.close();
        }
        expect(disk.fork('all', new SimPrng(seed)).contents()).to.deep.equal(disk.contents());
        const survivor = disk.fork('reordered', new SimPrng(seed));
        expect(survivor.fork('nothing', new SimPrng(1)).contents()).to.deep.equal(survivor.contents());
        for (const name of disk.contents().keys()) await (await disk.open(name, 'read')).sync();
        await disk.syncDirectory('');
        for (const mode of crashModes) {
          expect(disk.fork(mode, new SimPrng(seed)).contents(), mode).to.deep.equal(disk.contents());
        }
      }),
      { numRuns: 150 },
    );
  });
});
