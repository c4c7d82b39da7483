// Generates docs/reference/grpc-api.md from the public protos with protoc-gen-doc, which needs Go.
//
// The last line of the page is a checksum of the inputs and of the page's own text. So `--check` detects an
// outdated or hand-edited page with Node alone, and Go is only needed when the page has to change.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

const GENERATOR = 'github.com/pseudomuto/protoc-gen-doc/cmd/protoc-gen-doc@v1.5.1';
const PROTOS = 'proto/tidemark/v1';
const TEMPLATE = 'tools/build/grpc-reference.tmpl';
const PAGE = 'docs/reference/grpc-api.md';

const read = (path) => readFileSync(path, 'utf8');

function withChecksum(text) {
  const protos = readdirSync(PROTOS)
    .filter((name) => name.endsWith('.proto'))
    .sort()
    .map((name) => read(`${PROTOS}/${name}`));
  const inputs = JSON.stringify([GENERATOR, read(TEMPLATE), protos, text]);
  return `${text}\n<!-- Checksum: ${createHash('sha256').update(inputs).digest('hex')} -->\n`;
}

function isCurrent() {
  if (!existsSync(PAGE)) return false;
  const page = read(PAGE);
  return page === withChecksum(page.replace(/\n<!-- Checksum: \w+ -->\n$/, ''));
}

function generate() {
  const plugin = { local: ['go', 'run', GENERATOR], out: dirname(PAGE), opt: [TEMPLATE, basename(PAGE)] };
  const config = JSON.stringify({ version: 'v2', plugins: [plugin] });
  execFileSync('node_modules/.bin/buf', ['generate', 'proto', '--path', PROTOS, '--template', config]);
  execFileSync('node_modules/.bin/oxfmt', [PAGE]);
  writeFileSync(PAGE, withChecksum(read(PAGE)));
}

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
if (!isCurrent()) {
  if (process.argv.includes('--check')) {
    console.error(`${PAGE} does not match ${PROTOS}. Run \`make generate\`, which needs Go for this page.`);
    process.exitCode = 1;
  } else generate();
}
