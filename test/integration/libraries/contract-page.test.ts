// Keeps the tables of abilities in docs/reference/libraries.md in step with the scenarios. With
// UPDATE_LIBRARIES=1, it writes them. Run `make format` afterwards.
import { readFileSync, writeFileSync } from 'node:fs';
import { expect } from 'chai';
import type { Library } from '../../clients/libraries.ts';
import type { Subject } from './scenario.ts';
import { ALL_SUBJECTS } from './subjects.ts';

const PAGE = new URL('../../../docs/reference/libraries.md', import.meta.url);
const GENERATED = /(?<=<!-- generated from the scenarios -->)[^]*/;
const COLUMNS: Readonly<Record<Library, string>> = {
  node: 'Node',
  python: 'Python',
  asyncio: 'asyncio',
  go: 'Go',
};

const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
/** Removes the padding that the formatter adds to tables. */
const unpadded = (text: string): string => text.replaceAll(/ +/g, ' ').replaceAll(/-{3,}/g, '---');

function sectionOf({ title, scenarios }: Subject): string {
  const libraries = Object.keys(COLUMNS) as Library[];
  const notes = new Set(scenarios.flatMap(({ except = {} }) => Object.values(except)));
  const cell = (reason: string | undefined): string =>
    reason === undefined ? 'yes' : `no (${[...notes].indexOf(reason) + 1})`;
  const heads = ['The library', ...Object.values(COLUMNS), 'Level 4'];
  const table = [
    heads,
    heads.map(() => '---'),
    ...scenarios.map(({ promise, except, atVersion4 }) => [
      promise,
      ...libraries.map((library) => cell(except?.[library])),
      atVersion4 ? 'tested' : '',
    ]),
  ];
  const footnotes = [...notes].map((reason, at) => `${at + 1}. ${reason}`);
  return [`### ${title}`, table.map(row).join('\n'), footnotes.join('\n')].join('\n\n').trimEnd();
}

describe('the page about the libraries', () => {
  it('lists exactly the promises that have a scenario', () => {
    const tables = `\n\n${ALL_SUBJECTS.map(sectionOf).join('\n\n')}\n`;
    const read = (): string => readFileSync(PAGE, 'utf8');
    if (process.env['UPDATE_LIBRARIES'] !== undefined)
      writeFileSync(
        PAGE,
        read().replace(GENERATED, () => tables),
      );
    expect(unpadded(GENERATED.exec(read())![0]), 'run this test with UPDATE_LIBRARIES=1').to.equal(
      unpadded(tables),
    );
  });
});
