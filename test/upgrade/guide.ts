// The shell blocks of the guide to upgrading, by their purpose.
import { readFileSync } from 'node:fs';
import { examplesIn } from '../integration/docs/markdown-examples.ts';

const PAGE = 'docs/operations/upgrading.md';
/** Words that only one block of the page contains. */
const BLOCKS = {
  shell: 'export COMPOSE_FILE',
  prepare: 'topic export',
  install: 'docker compose build',
  raise: 'cluster upgrade',
  goBack: 'docker tag tidemark:previous',
};

/** These replace the names in the guide, so that a test leaves the user's images and files alone. */
interface Names {
  /** The name of the images, without their tag. */
  readonly repository: string;
  /** The file for the exported definitions. */
  readonly definitions: string;
}

/** Throws if a block is missing, or if the page has a block that the suite would not run. */
export function guideCommands({ repository, definitions }: Names): Record<keyof typeof BLOCKS, string> {
  const blocks = examplesIn(PAGE, readFileSync(new URL(`../../${PAGE}`, import.meta.url), 'utf8'));
  const unused = new Set(blocks);
  const entries = Object.entries(BLOCKS).map(([purpose, words]) => {
    const [block, ...others] = blocks.filter(({ code }) => code.includes(words));
    if (block === undefined || others.length > 0)
      throw new Error(`${PAGE} must have exactly one block with "${words}"`);
    unused.delete(block);
    return [
      purpose,
      block.code.replaceAll('tidemark:', `${repository}:`).replace('before.yaml', definitions),
    ];
  });
  if (unused.size > 0) throw new Error(`no step runs the block at ${[...unused][0]!.where}`);
  return Object.fromEntries(entries) as Record<keyof typeof BLOCKS, string>;
}
