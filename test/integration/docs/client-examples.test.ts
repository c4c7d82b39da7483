// Runs the programs of docs/guides/clients.md. `make suite NAME=clients` also runs those in Java.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { checks, startFixture, type Fixture } from '../../clients/example-checks.ts';
import { buildExample, examples, isAvailable } from '../../clients/examples.ts';
import { needs } from '../../requirements.ts';

const GUIDE = new URL('../../../docs/guides/clients.md', import.meta.url);

describe('the guide to clients', () => {
  it('shows only code from the example that it links before each block', () => {
    const guide = readFileSync(GUIDE, 'utf8');
    const blocks = [...guide.matchAll(/\(([^()]+)\):\n\n```(?:python|go)\n(.*?)```/gs)];
    expect(blocks).to.have.length(guide.match(/^```(python|go|java|js)$/gm)!.length);
    for (const [, link, code] of blocks) expect(readFileSync(new URL(link!, GUIDE), 'utf8')).to.contain(code);
  });

  for (const language of ['node', 'python', 'go'] as const) {
    describe(`the example in ${language} @extended`, () => {
      let folder: string;
      let fixture: Fixture | undefined;

      before(async function () {
        folder = mkdtempSync(join(tmpdir(), 'tidemark-example-'));
        if (language !== 'node') needs(this, `grpc-${language}`, await isAvailable(examples[language]!));
        fixture = await startFixture(folder, await buildExample(language, folder));
      });
      after(async () => {
        await fixture?.stop();
        rmSync(folder, { recursive: true, force: true });
      });

      for (const [title, check] of Object.entries(checks[language])) it(title, () => check(fixture!));
    });
  }
});
