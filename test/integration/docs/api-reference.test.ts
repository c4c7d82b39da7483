// Generates the client's API reference as `make docs` does. TypeDoc fails on any warning, such as a broken
// link in a docstring.
import { execFile } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { ROOT } from './installed-project.ts';

describe('the API reference @extended', () => {
  let folder: string;
  let files: readonly string[];

  /** TypeDoc names a page after the module and the declaration. */
  const pageOf = (name: string) => files.find((file) => basename(file).endsWith(`.${name}.html`));

  function read(name: string): Promise<string> {
    const page = pageOf(name) ?? expect.fail(`${name} has no page`);
    return readFile(join(folder, page), 'utf8');
  }

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'tidemark-api-'));
    const args = [
      'node_modules/typedoc/bin/typedoc',
      '--options',
      'tools/build/typedoc.json',
      '--out',
      folder,
    ];
    await promisify(execFile)(process.execPath, args, { cwd: ROOT });
    files = await readdir(folder, { recursive: true });
  });
  after(() => rm(folder, { recursive: true }));

  it('has a page for every exported name', async () => {
    const report = await readFile(join(ROOT, 'packages/client/exports.txt'), 'utf8');
    const names = [...report.matchAll(/^ {2}(?:type )?(\w+)$/gm)].map(([, name]) => name!);
    expect(names).to.include.members(['connect', 'Admin']);
    expect(names.filter((name) => pageOf(name) === undefined)).to.deep.equal([]);
  });

  it('has the parts of Admin, which are not exported, but not the classes behind them', async () => {
    expect(await read('QueueCalls')).to.contain('listJobs');
    expect(['AnyBroker', 'Connections', 'SharedClients'].filter(pageOf)).to.deep.equal([]);
  });

  it('has the docstrings of public methods, and no internal ones', async () => {
    expect(await read('Queue'))
      .to.contain('Adds a job, and resolves when it is stored.')
      .and.not.contain('keepResultsAsBytes');
  });
});
