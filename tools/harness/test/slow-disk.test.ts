// The slow disk delays, limits and counts the syncs of a real process. Only lower bounds of times are
// checked.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { needs } from '../../../test/requirements.ts';
import { createSlowDisk, isInstalled, type SlowDiskOptions } from '../src/index.ts';

describe('the slow disk @extended', () => {
  let folder: string;

  before(function () {
    needs(this, 'linux', process.platform === 'linux');
    needs(this, 'cc', isInstalled('cc'));
  });
  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'tidemark-slow-disk-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  /** Runs `body` with two open files, of which `synced` has O_DSYNC. */
  function run(options: SlowDiskOptions, body: string) {
    const disk = createSlowDisk(folder, options);
    const program = `
      import { constants, open } from 'node:fs/promises';
      const [plain, synced] = [await open('a', 'w'), await open('b', constants.O_CREAT | constants.O_RDWR | constants.O_DSYNC)];
      const bytes = Buffer.alloc(8), startMs = performance.now();
      ${body};
      console.log(performance.now() - startMs);`;
    const { pid, status, stdout, stderr } = spawnSync(
      process.execPath,
      ['--input-type=module', '-e', program],
      {
        cwd: folder,
        env: disk.environment,
        encoding: 'utf8',
      },
    );
    expect(status, stderr).to.equal(0);
    return { syncs: disk.syncsOf(pid), elapsedMs: Number(stdout) };
  }

  it('delays and counts each kind of sync, but no plain write', () => {
    const { syncs, elapsedMs } = run(
      { syncDelayMs: 50, syncsPerSecond: 0 },
      `await plain.write(bytes, 0, 8, 0);
       await plain.sync();
       await plain.datasync();
       await synced.write(bytes, 0, 8, 0);
       await synced.writev([bytes, bytes], 0)`,
    );
    expect(syncs).to.equal(4);
    expect(elapsedMs).to.be.at.least(200);
  });

  it('limits the rate of concurrent syncs', () => {
    const { elapsedMs } = run(
      { syncDelayMs: 0, syncsPerSecond: 20 },
      'await Promise.all(Array.from({ length: 5 }, () => plain.sync()))',
    );
    expect(elapsedMs).to.be.at.least(200);
  });

  it('names the missing compiler', () => {
    const path = process.env['PATH'];
    process.env['PATH'] = folder;
    try {
      expect(() => createSlowDisk(folder)).to.throw('needs a C compiler');
    } finally {
      process.env['PATH'] = path;
    }
  });
});
