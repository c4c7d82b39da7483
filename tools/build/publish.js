// Publishes the tarballs in dist/ that are not in the registry yet. Arguments are passed to `npm publish`.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { published } from './published.js';

const root = new URL('../..', import.meta.url).pathname;
const { version } = JSON.parse(readFileSync(`${root}package.json`, 'utf8'));

for (const name of Object.keys(published)) {
  const known = spawnSync('npm', ['view', `${name}@${version}`, 'version'], { encoding: 'utf8' });
  if (known.status === 0 && known.stdout.trim() === version) {
    process.stdout.write(`${name}@${version} is published already\n`);
    continue;
  }
  const tarball = `${root}dist/${name.replace('@', '').replace('/', '-')}-${version}.tgz`;
  const { status } = spawnSync('npm', ['publish', tarball, ...process.argv.slice(2)], { stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}
