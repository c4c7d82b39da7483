// Writes the files of a release other than the npm packages. In the repository, the chart and the compose
// files expect an image that the user builds. Their published copies name the published image instead.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const COMPOSE_FILES = ['docker-compose.yml', 'docker-compose.separate.yml'];

export interface Release {
  readonly version: string;
  /** The name of the image without a tag, such as `HOST/owner/tidemark`. */
  readonly image: string;
}

/** Throws unless the tag names the version, and the changelog has a date for that version. */
export function checkTag(tag: string, version: string, changelog: string): void {
  if (tag !== `v${version}`)
    throw new Error(`the tag is ${tag}, but package.json has the version ${version}`);
  const heading = changelog.split('\n').find((line) => line.startsWith(`## ${version} `)) ?? '';
  if (!/\(\d{4}-\d\d-\d\d\)$/.test(heading))
    throw new Error(`CHANGELOG.md needs the heading "## ${version} (YYYY-MM-DD)"`);
}

/** Prepares the content in the folder `scratch`, and writes the archives to the folder `output`. */
export function writeReleaseFiles({ version, image }: Release, scratch: string, output: string): void {
  const stage = (name: string, from: string, paths: readonly string[]): string => {
    const folder = join(scratch, name);
    for (const path of paths) cpSync(join(ROOT, from, path), join(folder, path), { recursive: true });
    cpSync(join(ROOT, 'LICENSE'), join(folder, 'LICENSE'));
    return folder;
  };
  mkdirSync(output, { recursive: true });

  const chart = stage('chart', 'deploy/helm', ['.']);
  replaceIn(
    join(chart, 'values.yaml'),
    /(?<=^image:\n)(?: +#.*\n)* +repository: ''/m,
    `  repository: ${image}`,
  );
  execFileSync('helm', ['package', chart, '--destination', output]);

  const [compose, protos] = [`tidemark-compose-${version}`, `tidemark-protos-${version}`];
  const folder = stage(compose, 'deploy', [...COMPOSE_FILES, 'rolling-update.sh', 'prometheus', 'grafana']);
  for (const file of COMPOSE_FILES.map((name) => join(folder, name))) {
    replaceIn(file, /tidemark:local/g, `${image}:${version}`);
    replaceIn(file, /^ {4}build:\n(?: {6}.*\n)+/gm, '');
    // The commands in the comments must work in the unpacked folder.
    replaceIn(file, / --build|(?<= )deploy\/| from the root of the repository/g, '');
  }
  stage(protos, 'proto', ['tidemark/v1']);
  for (const name of [compose, protos])
    execFileSync('tar', ['-czf', join(output, `${name}.tar.gz`), '-C', scratch, name]);
}

function replaceIn(file: string, pattern: RegExp, replacement: string): void {
  const text = readFileSync(file, 'utf8');
  if (text.search(pattern) < 0) throw new Error(`${file} no longer contains ${pattern.source}`);
  writeFileSync(file, text.replace(pattern, replacement));
}
