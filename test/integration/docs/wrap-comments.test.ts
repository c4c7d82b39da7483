// Runs the lint rule of `make format` that wraps comments.

import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';

/** Each word takes ten columns with its space, so ten words fit on a line of a comment. */
const words = (count: number): string => 'partition '.repeat(count).trim();

async function wrap(lines: readonly string[]): Promise<string[]> {
  const folder = await mkdtemp(join(tmpdir(), 'tidemark-comments-'));
  try {
    const file = join(folder, 'example.ts');
    await writeFile(file, lines.join('\n'));
    await promisify(execFile)('node_modules/.bin/oxlint', [
      '-c',
      'tools/build/oxlint.comments.js',
      '--fix',
      file,
    ]);
    return (await readFile(file, 'utf8')).split('\n');
  } finally {
    await rm(folder, { recursive: true });
  }
}

describe('wrapping comments @extended', () => {
  it('fills paragraphs that are too wide, and indents list items', async () => {
    const wrapped = await wrap([
      `// ${words(12)}`,
      '// leader:',
      `// 1. ${words(11)}`,
      '// 2. follower',
      `/** ${words(10)} {@link Log} */`,
    ]);
    expect(wrapped).to.deep.equal([
      `// ${words(10)}`,
      `// ${words(2)} leader:`,
      `// 1. ${words(10)}`,
      `//    ${words(1)}`,
      '// 2. follower',
      '/**',
      ` * ${words(10)}`,
      ' * {@link Log}',
      ' */',
    ]);
  });

  it('keeps code, tables, directives, strings and short paragraphs', async () => {
    const lines = [
      '// one',
      '// two',
      `//   ${words(12)}`,
      `// name   ${words(12)}`,
      `// @ts-expect-error ${words(12)}`,
      '/**',
      ' * ```',
      ` * ${words(12)}`,
      ' * ```',
      ' */',
      'const text = `',
      `// ${words(12)}`,
      '`;',
    ];
    expect(await wrap(lines)).to.deep.equal(lines);
  });
});
