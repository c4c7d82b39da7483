// `make release-files`: writes the chart, the compose files and the public protos to dist/release.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineScenario, option, runProgram } from '@tidemark/harness';
import { checkTag, ROOT, writeReleaseFiles } from './release-files.ts';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

const scenario = defineScenario({
  summary: 'Write the chart, the compose files and the public protos of a release (needs Helm)',
  options: {
    registry: option.text('prefix', 'the image is PREFIX/tidemark, for example with HOST/OWNER').required(),
    tag: option.text('name', 'fail unless this git tag fits the version and the changelog'),
  },
  run({ registry, tag }, { folder }) {
    const { version } = JSON.parse(read('package.json')) as { version: string };
    if (tag !== undefined) checkTag(tag, version, read('CHANGELOG.md'));
    const image = `${registry.toLowerCase()}/tidemark`;
    writeReleaseFiles({ version, image }, folder, join(ROOT, 'dist/release'));
    return Promise.resolve({ passed: true, detail: `the files in dist/release use ${image}:${version}` });
  },
});

await runProgram({
  target: 'release-files',
  kind: 'tests',
  scenarios: { write: () => Promise.resolve({ scenario }) },
});
