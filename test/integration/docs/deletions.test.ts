// Compares the page on deletions with the sources of a node.
import { readdirSync, readFileSync } from 'node:fs';
import { expect } from 'chai';

const PACKAGES = new URL('../../../packages/', import.meta.url);
const PAGE = new URL('../../../docs/internals/deletions.md', import.meta.url);

const DELETING_CALLS = [
  // Files and objects.
  /\b(removeFile|removeTree|removeIfExists|rm|unlink|deleteObjects|[fF]ile\.truncate|[sS]tore\.delete)\(/,
  // Logs and segments.
  /\b(deletePartition|removeSegmentFiles|renameToDeleted|swapInCleanedSegment|truncateFullyAndStartAt)\(/,
  /\b(runRetention|applyLocalRetention|cleanNext|[lL]og\.(truncateTo|clean|deleteRecordsBefore))\(/,
  // Committed offsets.
  /\boffsetTombstones\(/,
];

/** The source files of a node, relative to `packages`. */
function nodeSources(): string[] {
  return ['engine', 'server', 'state-machines'].flatMap((layer) =>
    readdirSync(new URL(layer, PACKAGES)).flatMap((name) =>
      readdirSync(new URL(`${layer}/${name}/src`, PACKAGES), { recursive: true, encoding: 'utf8' })
        .filter((path) => path.endsWith('.ts'))
        .map((path) => `${layer}/${name}/src/${path}`),
    ),
  );
}

describe('the page on deletions', () => {
  it('links to every source file with a deleting call', () => {
    const page = readFileSync(PAGE, 'utf8');
    const deleting = nodeSources().filter((path) => {
      const source = readFileSync(new URL(path, PACKAGES), 'utf8');
      return DELETING_CALLS.some((call) => call.test(source));
    });
    expect(deleting).to.include('engine/replica/src/local-retention.ts');
    const unlisted = deleting.filter((path) => !page.includes(`/packages/${path})`));
    expect(unlisted, 'add these to docs/internals/deletions.md, each with its guard').to.deep.equal([]);
  });
});
