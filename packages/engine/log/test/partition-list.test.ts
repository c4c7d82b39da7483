// `topic-id-checkpoint`, the list of the partition directories that a folder has created.

import { expect } from 'chai';
import { encodeUtf8 } from '@tidemark/core';
import { decodeAppendedCheckpoint, readTopicId } from '../src/disk/checkpoint-file.ts';
import { readWholeFile } from '../src/disk/atomic-file.ts';
import { openLog, openLogManager, TOPIC_ID, type World } from './scenario.ts';

const PATH = 'data/topic-id-checkpoint';
const namesIn = (bytes: Uint8Array): readonly string[] | undefined => {
  const values = decodeAppendedCheckpoint(bytes, readTopicId);
  return values && [...values.keys()];
};
const listed = async ({ disk }: World): Promise<unknown> => namesIn((await readWholeFile(disk, PATH, 4096))!);

describe('the list of partition directories', () => {
  it('is not rewritten for a new partition', async () => {
    const world = await openLogManager();
    await openLog(world, undefined, 'a-0');
    let rewrites = 0;
    world.disk.observe(({ path }) => {
      if (path === `${PATH}.tmp`) rewrites += 1;
    });
    await Promise.all(['b-0', 'c-0'].map((name) => openLog(world, undefined, name)));
    expect(await listed(world)).to.have.members(['a-0', 'b-0', 'c-0']);
    expect(rewrites).to.equal(0);
    await world.logManager.deletePartition('b-0');
    await openLog(world, undefined, 'd-0');
    expect(await listed(world)).to.have.members(['a-0', 'c-0', 'd-0']);
    expect(rewrites).to.be.above(0);
  });

  it('is written again if it was removed', async () => {
    const world = await openLogManager();
    await openLog(world, undefined, 'a-0');
    await world.disk.removeFile(PATH);
    await openLog(world, undefined, 'b-0');
    expect(await listed(world)).to.deep.equal(['a-0', 'b-0']);
  });

  it('survives a torn append, but not the loss of a counted line', () => {
    const counted = `0\n1\na 0 ${TOPIC_ID}\n`;
    const line = `b 0 ${TOPIC_ID}\n`;
    expect(namesIn(encodeUtf8(counted + line))).to.deep.equal(['a-0', 'b-0']);
    for (const torn of [line.slice(0, -1), line.slice(0, 9), `\0\0${line.slice(2)}`])
      expect(namesIn(encodeUtf8(counted + torn))).to.deep.equal(['a-0']);
    for (const damaged of ['', counted.slice(0, -1), '0\n1\n'])
      expect(namesIn(encodeUtf8(damaged))).to.equal(undefined);
  });
});
