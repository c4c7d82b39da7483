import { expect } from 'chai';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { MembershipTranscript } from './membership-transcript.ts';

// Each file is a story: commands and their expected output. REWRITE=1 updates the files with the actual
// output; review the diff before committing it.
const folder = new URL('./transcripts/', import.meta.url);
const rewrites = process.env['REWRITE'] === '1';

describe('consumer group membership', () => {
  const files = readdirSync(folder).filter((name) => name.endsWith('.txt'));

  it('has transcripts', () => {
    expect(files.length).above(7);
  });

  for (const name of files) {
    it(name.replace('.txt', '').replaceAll('-', ' '), async () => {
      const file = new URL(name, folder);
      const expected = readFileSync(file, 'utf8');
      const observed = await MembershipTranscript.rewrite(expected);
      if (rewrites) writeFileSync(file, observed);
      else expect(observed).equals(expected);
    });
  }
});
