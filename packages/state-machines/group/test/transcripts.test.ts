import { expect } from 'chai';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { Transcript } from './transcript.ts';

// Each file is a story: commands and their expected output. REWRITE=1 updates the files with the actual
// output; review the diff before committing it.
const folder = new URL('./transcripts/', import.meta.url);
const rewrites = process.env['REWRITE'] === '1';

describe('group coordinator transcripts', () => {
  const files = readdirSync(folder).filter((name) => name.endsWith('.txt'));

  it('exist', () => {
    expect(files.length).above(10);
  });

  for (const name of files) {
    it(name.replace('.txt', '').replaceAll('-', ' '), () => {
      const file = new URL(name, folder);
      const expected = readFileSync(file, 'utf8');
      const observed = Transcript.rewrite(expected);
      if (rewrites) writeFileSync(file, observed);
      else expect(observed).equals(expected);
    });
  }
});
