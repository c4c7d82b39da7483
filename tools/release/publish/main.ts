// `make release-files`: writes the chart, the compose files, the public protos and the libraries for Python
// and Go to dist/release.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineScenario, option, runProgram } from '@tidemark/harness';
import { writeGoModule, writePythonPackage } from './library-files.ts';
import { checkTag, ROOT, writeReleaseFiles } from './release-files.ts';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

const scenario = defineScenario({
  summary: 'Write the files of a release (needs Helm and `make client-tools`)',
  options: {
    registry: option.text('prefix', 'the image is PREFIX/tidemark, for example with HOST/OWNER').required(),
    goModule: option
      .text('path', 'the path of the Go module, such as HOST/OWNER/tidemark-go')
      .default('tidemark'),
    tag: option.text('name', 'fail unless this git tag fits the version and the changelog'),
  },
  async run({ registry, goModule, tag }, { folder }) {
    const { version } = JSON.parse(read('package.json')) as { version: string };
    if (tag !== undefined) checkTag(tag, version, read('CHANGELOG.md'));
    const image = `${registry.toLowerCase()}/tidemark`;
    const output = join(ROOT, 'dist/release');
    writeReleaseFiles({ version, image }, folder, output);
    writePythonPackage(output);
    await writeGoModule(goModule, version, folder, output);
    return { passed: true, detail: `the files in dist/release use ${image}:${version}` };
  },
});

await runProgram({
  target: 'release-files',
  kind: 'tests',
  scenarios: { write: () => Promise.resolve({ scenario }) },
});
