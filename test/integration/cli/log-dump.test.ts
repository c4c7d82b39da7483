import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { runInProcess } from '../start-server.ts';

describe('tidemark log dump', () => {
  let directory: string;
  let segment: string;
  const dump = () => runInProcess(['log', 'dump', segment, '-o', 'json']);

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'tidemark-dump-'));
    segment = join(directory, 'orders-0', '00000000000000000000.log');
    mkdirSync(join(directory, 'orders-0'));
    writeFileSync(segment, '');
  });

  afterEach(() => rmSync(directory, { recursive: true }));

  it('warns that records may be missing while the journal has entries, and still prints the file', async () => {
    mkdirSync(join(directory, 'journal'));
    expect(await dump()).to.include({ code: 0, stdout: '[]\n', stderr: '' });
    writeFileSync(join(directory, 'journal', 'entries'), '');
    const { stderr, ...result } = await dump();
    expect(result).to.include({ code: 0, stdout: '[]\n' });
    expect(stderr).to.include(`the journal in ${directory} is in use`);
  });

  it('prints a copy of a segment in a folder where `journal` is something else', async () => {
    writeFileSync(join(directory, 'journal'), '');
    expect(await dump()).to.include({ code: 0, stdout: '[]\n', stderr: '' });
  });
});
