// Checks the files of a release, and the publishing steps against fake programs.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isInstalled } from '@tidemark/harness';
import { expect } from 'chai';
import { hasClientTools, PYTHON } from '../../../test/clients/toolchains.ts';
import { needs } from '../../../test/requirements.ts';
import { writeGoModule, writePythonPackage } from '../publish/library-files.ts';
import { checkTag, ROOT, writeReleaseFiles } from '../publish/release-files.ts';

describe('publishing', () => {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { version: string };
  let folder: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'tidemark-publishing-'));
  });

  afterEach(() => rmSync(folder, { recursive: true }));

  it('accepts only the tag of a version that has a date in the changelog', () => {
    checkTag('v1.2.3', '1.2.3', '## 1.2.3 (2027-01-31)\n');
    expect(() => checkTag('v1.2.4', '1.2.3', '## 1.2.3 (2027-01-31)\n')).to.throw('package.json');
    expect(() => checkTag('v1.2.3', '1.2.3', '## 1.2.3 (unreleased)\n')).to.throw('CHANGELOG.md');
  });

  it('has an arm64 build in the lock file for each native package of the server', () => {
    const { packages } = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')) as {
      packages: Record<string, { dev?: true }>;
    };
    const native = Object.keys(packages).filter((path) => path.includes('linux-x64') && !packages[path]!.dev);
    expect(native).not.to.have.length(0);
    expect(packages).to.include.keys(native.map((path) => path.replace('x64', 'arm64')));
    expect(readdirSync(join(ROOT, 'node_modules/classic-level/prebuilds'))).to.include('linux-arm64');
  });

  it('names the published image in the chart and the compose files, and packs only public protos @extended', function () {
    needs(this, 'helm', isInstalled('helm'));
    const image = 'registry.example/owner/tidemark';
    writeReleaseFiles({ version, image }, join(folder, 'scratch'), folder);
    const run = (program: string, ...args: string[]): string =>
      execFileSync(program, args, { cwd: folder, encoding: 'utf8' });
    const images = run('helm', 'template', `tidemark-${version}.tgz`).match(/(?<= image: ).*/g);
    expect([...new Set(images)]).to.deep.equal([`"${image}:${version}"`]);
    const compose = `tidemark-compose-${version}`;
    for (const file of ['docker-compose.yml', 'docker-compose.separate.yml']) {
      const text = run('tar', '-xzOf', `${compose}.tar.gz`, `${compose}/${file}`);
      expect(text)
        .to.include(`${image}:${version}`)
        .and.not.match(/build|tidemark:local/);
    }
    const protos = `tidemark-protos-${version}`;
    run('tar', '-xzf', `${protos}.tar.gz`);
    expect(readdirSync(join(folder, protos, 'tidemark'))).to.deep.equal(['v1']);
    run(join(ROOT, 'node_modules/.bin/buf'), 'build', protos);
  });

  it('builds a wheel that pip installs, and a Go module with the path of the owner @extended', async function () {
    needs(this, 'client-tools', await hasClientTools());
    const run = (program: string, ...args: string[]): string =>
      execFileSync(program, args, { cwd: folder, encoding: 'utf8', stdio: 'pipe' });
    writePythonPackage(folder);
    expect(readdirSync(folder).sort().join()).to.match(
      /^tidemark_client-.*\.whl,tidemark_client-.*\.tar\.gz$/,
    );
    run(
      PYTHON,
      ...'-m pip install --no-index --no-deps --find-links . --target .'.split(' '),
      `tidemark-client==${version}`,
    );
    run(PYTHON, '-c', 'import tidemark.aio, tidemark.v1.admin_pb2_grpc');
    expect(readdirSync(join(folder, 'tidemark'))).to.include('py.typed');

    const [path, name] = ['host.example/owner/tidemark-go', `tidemark-go-${version}`];
    await writeGoModule(path, version, join(folder, 'scratch'), folder);
    const packed = (file: string): string => run('tar', '-xzOf', `${name}.tar.gz`, `${name}/${file}`);
    expect(packed('go.mod')).to.contain(`module ${path}\n`);
    expect(packed('otel/go.mod')).to.contain(`module ${path}/otel\n`).and.contain(`${path} v${version}\n`);
    expect(packed('README.md')).to.contain(`go get ${path}@`).and.contain(`"${path}"`);
    expect(packed('v1/records.pb.go')).to.equal(
      readFileSync(join(ROOT, 'clients/go/v1/records.pb.go'), 'utf8'),
    );
  });

  /**
   * Runs a step with programs whose lookups run the shell command `lookup`, and whose other commands only
   * print.
   */
  function upload(lookup: string, ...args: string[]): { status: number | null; writes: number } {
    const fake = `#!/bin/sh\ncase "$*" in *inspect*|show*|*view*) ${lookup} ;; *) echo WRITE ;; esac\n`;
    for (const name of ['docker', 'helm', 'gh']) writeFileSync(join(folder, name), fake, { mode: 0o755 });
    const env = { PATH: `${folder}:${process.env['PATH']}`, REGISTRY: 'registry.example/owner' };
    const { status, stdout } = spawnSync(join(ROOT, 'tools/release/publish/upload.sh'), args, {
      env,
      encoding: 'utf8',
    });
    return { status, writes: stdout.match(/^WRITE$/gm)?.length ?? 0 };
  }

  for (const [step, writes] of Object.entries({ image: 3, manifest: 1, chart: 1, github: 3 })) {
    it(`runs the step "${step}" only if its result is certainly missing @extended`, () => {
      expect(upload('echo "name: not found"; exit 1', step)).to.deep.equal({ status: 0, writes });
      expect(upload('echo false', step)).to.deep.equal({ status: 0, writes: 0 });
      expect(upload('echo timeout; exit 1', step)).to.deep.equal({ status: 1, writes: 0 });
    });
  }

  it('completes a draft release, and writes nothing in a dry run or after a misspelled option @extended', () => {
    expect(upload('echo true', 'github')).to.deep.equal({ status: 0, writes: 2 });
    expect(upload('exit 1', 'github', '--dry-run')).to.deep.equal({ status: 0, writes: 0 });
    expect(upload('exit 1', 'github', '--dryrun')).to.deep.equal({ status: 2, writes: 0 });
  });
});
