// Which data directories a server accepts, and how `tidemark cluster upgrade` changes that.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { FIRST_METADATA_VERSION_LEVEL, METADATA_VERSION_LEVEL } from '@tidemark/core';
import { Cluster, type ClusterNode } from '../cluster.ts';
import { processOptions, runCommand } from '../start-server.ts';

const NEXT_LEVEL = METADATA_VERSION_LEVEL + 1;
/** Not the bundled command, whose modules a loader cannot change. */
const NEXT_VERSION = [
  '--import',
  new URL(`../other-level.js?${NEXT_LEVEL}`, import.meta.url).href,
  fileURLToPath(new URL('../../../packages/cli/dist/main.js', import.meta.url)),
];

/** Every file and folder, with the time of its last change and a hash of its bytes. */
const contents = (folder: string): readonly string[] =>
  ['.', ...readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort()].map((name) => {
    const path = join(folder, name);
    const stats = statSync(path);
    const hash = stats.isFile() ? createHash('sha256').update(readFileSync(path)).digest('hex') : '';
    return `${name} ${stats.mtimeMs} ${hash}`;
  });

describe('the metadata.version of a data directory @extended', () => {
  let cluster: Cluster;
  let node: ClusterNode;

  beforeEach(async () => {
    cluster = await Cluster.start({ nodes: [{ id: 1 }] });
    node = cluster.node(1);
    await cluster.cli(['topic', 'create', 'orders']);
    expect((await cluster.cli(['produce', 'orders'], 'kept\n')).code).to.equal(0);
  });

  afterEach(() => cluster.dispose());

  it('is refused without any change if a development build wrote it, even after a crash', async () => {
    await node.server.kill();
    const folder = node.server.dataDirectory;
    const file = join(folder, 'meta.properties');
    const current = readFileSync(file, 'utf8');
    const lines = ['', 'metadata.version=1', `metadata.version=${FIRST_METADATA_VERSION_LEVEL - 1}`];
    for (const line of lines) {
      writeFileSync(file, current.replace(/^metadata\.version=.*$/m, line));
      const before = contents(folder);
      expect(await node.start().catch(String)).to.contain('written by a development build');
      const recovered = await runCommand(['quorum', 'recover', '-y', '--set', `log.dirs=${folder}`]);
      expect(recovered.stderr).to.contain('written by a development build');
      expect(contents(folder)).to.deep.equal(before);
    }
  });

  it('allows a rollback until it is raised', async () => {
    const restart = async (command: readonly string[]): Promise<void> => {
      await node.server.stop();
      await node.server.start(command);
    };
    const { command: thisVersion } = processOptions({});
    await restart(NEXT_VERSION);
    await restart(thisVersion);
    await restart(NEXT_VERSION);
    const raised = await cluster.cli(['cluster', 'upgrade', '-y', '-o', 'json']);
    expect(JSON.parse(raised.stdout)).to.include({
      previousLevel: METADATA_VERSION_LEVEL,
      level: NEXT_LEVEL,
    });

    await node.server.stop();
    const before = contents(node.server.dataDirectory);
    expect(await node.server.start(thisVersion).catch(String)).to.contain(
      `written by a newer version: it has metadata.version ${NEXT_LEVEL}`,
    );
    expect(contents(node.server.dataDirectory)).to.deep.equal(before);
    await node.server.start(NEXT_VERSION);
    expect((await cluster.cli(['consume', 'orders', '-n', '1', '-f', '%v'])).stdout).to.equal('kept');
  });
});
