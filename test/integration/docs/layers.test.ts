// Checks the table from which the import rules are generated. Lint would silently skip a package that the
// table lacks or misplaces.
import { readFileSync } from 'node:fs';
import { expect } from 'chai';

interface LayerTable {
  readonly layers: Readonly<Record<string, { readonly imports: readonly string[] }>>;
  readonly folderOf: (name: string) => string;
  readonly packagesAbove: (name: string) => string[];
}

const ROOT = new URL('../../../', import.meta.url);
const loadTable = () => import(new URL('tools/build/layers.js', ROOT).href) as Promise<LayerTable>;

describe('the table of layers', () => {
  it('has the folder of every package in the workspace', async () => {
    const { layers, folderOf } = await loadTable();
    const lock = JSON.parse(readFileSync(new URL('package-lock.json', ROOT), 'utf8')) as { packages: object };
    const folders = Object.keys(lock.packages).filter(
      (path) => path !== '' && !path.includes('node_modules'),
    );
    expect(Object.keys(layers).map(folderOf)).to.have.members(folders);
  });

  it('allows no import from a higher folder', async () => {
    const { layers, packagesAbove } = await loadTable();
    expect(packagesAbove('client')).to.include('broker');
    for (const [name, { imports }] of Object.entries(layers)) {
      const upward = imports.filter((other) => packagesAbove(name).includes(other));
      expect(upward, `imports of ${name}`).to.deep.equal([]);
    }
  });
});
