// Follows each guide once for each of its languages, and compares the output with the page. guide-page.ts
// says what the blocks of a page mean.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { hasClientTools } from '../../clients/toolchains.ts';
import { needs } from '../../requirements.ts';
import { parseGuide, stepsIn, type GuidePage, type Step } from './guide-page.ts';
import { GuideReader, installCommands, withFrames } from './guide-reader.ts';
import { ROOT } from './installed-project.ts';

/** outbox-guide.test.ts, python-hosts.test.ts and the suite `migration` follow these guides. */
const OWN_TESTS = ['outbox.md', 'python-hosts.md', 'migrating-from-kafka.md'];
const GUIDES = readdirSync(join(ROOT, 'docs/guides')).filter(
  (file) => file.endsWith('.md') && !OWN_TESTS.includes(file),
);
const PAGES = [...GUIDES.map((file) => `guides/${file.replace('.md', '')}`), 'reference/node'];

function read(page: string): GuidePage {
  try {
    return parseGuide(readFileSync(join(ROOT, `docs/${page}.md`), 'utf8'));
  } catch (cause) {
    throw new Error(`docs/${page}.md: ${String(cause)}`, { cause });
  }
}

describe('the guides', () => {
  const pages = new Map(PAGES.map((page) => [page, read(page)]));

  it('leave blocks only to tests that exist', () => {
    for (const step of [...pages.values()].flatMap(({ steps }) => steps))
      if (step.kind === 'elsewhere') expect(existsSync(join(ROOT, step.test)), step.test).to.equal(true);
  });

  it('cannot have a block that is neither run nor marked, or tabs that lack a language', () => {
    const block = (syntax: string): string => `\`\`\`${syntax}\ncode\n\`\`\`\n`;
    expect(() => parseGuide(block('ts'))).to.throw('neither run nor marked');
    expect(() => parseGuide(block('console'))).to.throw('neither run nor marked');
    expect(() => parseGuide(block('text'))).to.throw('belongs to no snippet');
    expect(() => parseGuide(`\`a.js\`:\n\n${block('js')}`)).to.throw('no command runs a.js');
    expect(() => parseGuide('<!-- tabs -->\n\n**Node**\n\n<!-- /tabs -->\n')).to.throw('tabs must be');
    expect(parseGuide(`<!-- not run: a reason -->\n\n${block('ts')}`).steps).to.deep.equal([]);
  });

  describe('print what they show @extended', () => {
    const frames = new Map(
      pages
        .get('guides/getting-started')!
        .steps.flatMap((step) => (step.kind === 'frame' ? [[step.syntax, step.code] as const] : [])),
    );
    const framed = (steps: readonly Step[]): Step[] => withFrames(steps, frames);
    let folder: string | undefined;
    let reader: GuideReader | undefined;

    before(async function () {
      needs(this, 'client-tools', await hasClientTools());
      needs(this, 'jq', spawnSync('bash', ['-c', 'curl --json {} --version && jq --version']).status === 0);
      folder = mkdtempSync(join(tmpdir(), 'tidemark-guides-'));
      const steps = new Map([...pages].map(([name, page]) => [name, framed(page.steps)]));
      await installCommands(join(folder, 'commands'), steps);
    });
    afterEach(() => reader?.stop());
    after(() => {
      if (folder !== undefined) rmSync(folder, { recursive: true });
    });

    for (const [name, page] of pages) {
      if (page.steps.length === 0) continue;
      for (const language of page.languages) {
        it(`${name}.md with ${language}`, async () => {
          reader = new GuideReader(join(folder!, 'commands'), name, mkdtempSync(join(folder!, 'reader-')));
          await reader.follow(framed(stepsIn(page, language)));
        });
      }
    }
  });
});
