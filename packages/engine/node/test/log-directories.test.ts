// What a broker does with directories that it did not create, and with its own ones that have lost records.

import { expect } from 'chai';
import {
  encodeUtf8,
  topicIdFromBytes,
  type BrokerId,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { ACCEPT_LOSS_FILE } from '@tidemark/log';
import { SimPrng } from '@tidemark/simulation';
import { batch, ReplicaNode, SELF } from '../../replica/test/replica-node.ts';

const OTHER = 2 as BrokerId;
const partition = 0 as PartitionIndex;
const SEGMENT = 'data/t-0/00000000000000000000.log';
const FOREIGN_ID = `version: 0\ntopic_id: ${topicIdFromBytes(new Uint8Array(16).fill(99))}`;

async function put(node: ReplicaNode, path: string, content: string | Uint8Array = ''): Promise<void> {
  const { disk, clock } = node;
  await clock.settle(disk.makeDirectory(path.slice(0, path.lastIndexOf('/'))));
  const file = await clock.settle(disk.open(path, 'create'));
  await clock.settle(file.write([typeof content === 'string' ? encodeUtf8(content) : content], 0));
  await clock.settle(file.close());
}

const filesIn = (node: ReplicaNode, prefix: string): [string, Uint8Array][] =>
  [...node.disk.contents()].filter(([path]) => path.startsWith(prefix) && !path.endsWith('/'));

const directoriesOf = (node: ReplicaNode): string[] =>
  [...node.disk.contents().keys()].flatMap(
    (path) => /^data\/(.+)\/$/.exec(path)?.[1]?.replace(/\.\w+-stray/, '.stray') ?? [],
  );

/** A stopped node with one record in topic `t`. */
async function stopped(): Promise<{ node: ReplicaNode; topicId: TopicId }> {
  const node = await ReplicaNode.start();
  const topicId = await node.createTopic('t', {
    replicas: [1, 2],
    isr: [1],
    configs: { 'min.insync.replicas': '1' },
  });
  await node.produce('t', batch('a'));
  await node.close();
  return { node, topicId };
}

async function run(node: ReplicaNode): Promise<void> {
  await node.open();
  await node.clock.advance(120_000);
}

const endOf = (node: ReplicaNode): number | undefined =>
  node.replicas.partition('t', partition)?.log.logEndOffset;

describe('a directory that the broker has not created', () => {
  it('is kept, whatever its name and content', async () => {
    const { node } = await stopped();
    for (const [path, bytes] of filesIn(node, 'data/t-0/'))
      await put(node, path.replace('t-0', 'x-copy-0'), bytes);
    await put(node, 'data/x-20261226/notes.txt');
    await put(node, 'data/x-0/partition.metadata', FOREIGN_ID);
    await put(node, 'data/x.ready-to-delete/notes.txt');
    await put(node, 'data/x-1.later-delete/notes.txt');
    await put(node, 'data/t-0/notes.tmp');
    const before = filesIn(node, 'data/x');
    await run(node);
    expect(filesIn(node, 'data/x')).to.deep.equal(before);
    expect(filesIn(node, 'data/t-0/notes')).to.have.length(1);
    expect(node.errors.join()).to.contain('x-copy-0 is not a partition of this broker and is left alone');
  });

  it('is renamed if a new topic needs its name', async () => {
    const { node } = await stopped();
    await put(node, 'data/u-0/partition.metadata', FOREIGN_ID);
    await put(node, 'data/u-1/notes.txt');
    await node.open();
    await node.createTopic('u', { partitions: 2 });
    await node.clock.advance(120_000);
    expect(node.replicas.unopenedReplicas()).to.deep.equal([]);
    expect(directoriesOf(node)).to.have.members(['t-0', 'u-0', 'u-0.stray', 'u-1', 'u-1.stray']);
  });

  it('is kept if it has replaced a partition, which is then lost and not empty', async () => {
    const { node, topicId } = await stopped();
    await put(node, 'data/t-0/partition.metadata', FOREIGN_ID);
    await run(node);
    expect(node.replicas.unopenedReplicas()[0]?.failure.message).to.contain('has lost its directory');
    node.change({ type: 'removeTopic', topicId });
    await node.clock.advance(120_000);
    expect(directoriesOf(node)).to.deep.equal(['t-0.stray']);
  });

  it('is kept if it is the restored backup of a deleted topic', async () => {
    const { node, topicId } = await stopped();
    const backup = filesIn(node, 'data/t-0/');
    node.change({ type: 'removeTopic', topicId });
    await run(node);
    await node.close();
    for (const [path, bytes] of backup) await put(node, path, bytes);
    await run(node);
    expect(filesIn(node, 'data/t-0/')).to.deep.equal(backup);
  });
});

describe('the directory of a topic that was deleted while the broker was down', () => {
  for (const lost of [undefined, 'data/t-0/partition.metadata', 'data/topic-id-checkpoint']) {
    it(`is removed${lost === undefined ? '' : `, also without ${lost}`}`, async () => {
      const { node, topicId } = await stopped();
      if (lost !== undefined) node.disk.damage(lost, 'missing');
      node.change({ type: 'removeTopic', topicId });
      await run(node);
      expect(directoriesOf(node)).to.deep.equal([]);
      expect(node.errors.join()).not.to.contain('t-0');
    });
  }
});

describe('a replica that has lost records', () => {
  const losses = {
    'a segment': (node: ReplicaNode) => {
      node.disk.damage(SEGMENT, 'empty');
      return Promise.resolve();
    },
    'its directory': (node: ReplicaNode) => node.clock.settle(node.disk.removeTree('data/t-0')),
  };
  for (const [what, lose] of Object.entries(losses)) {
    it(`is offline without ${what} while the cluster counts on it, and starts again once another replica leads`, async () => {
      const { node, topicId } = await stopped();
      await lose(node);
      await run(node);
      const { failure } = await node.produce('t', batch('b'));
      expect(failure).to.include({ error: 'KAFKA_STORAGE_ERROR' });
      expect(failure?.message).to.contain(`t-0/${ACCEPT_LOSS_FILE}`);
      for (const change of [{ isr: [SELF, OTHER] }, { isr: [OTHER], elr: [SELF] }]) {
        node.change({ type: 'partitionChange', topicId, partition, leader: OTHER, ...change });
        await node.clock.advance(20_000);
        expect(endOf(node)).to.equal(undefined);
      }
      node.change({ type: 'partitionChange', topicId, partition, elr: [] });
      await node.clock.settle(node.replicas.whenHosted(topicId));
      expect(endOf(node)).to.equal(0);
      expect(directoriesOf(node)).to.have.members(what === 'a segment' ? ['t-0', 't-0.stray'] : ['t-0']);
    });

    it(`opens without ${what} once an operator accepts the loss`, async () => {
      const { node } = await stopped();
      await lose(node);
      await run(node);
      await put(node, `data/t-0/${ACCEPT_LOSS_FILE}`);
      await node.clock.advance(11_000);
      expect((await node.produce('t', batch('b'))).receipt?.baseOffset).to.equal(0);
    });
  }

  it('keeps its log if only the end is lost that the journal had, once another replica leads', async () => {
    const { node, topicId } = await stopped();
    const synced = node.disk.contents().get(SEGMENT)!;
    await node.open();
    await node.produce('t', batch('b'));
    await node.clock.advance(6_000);
    // A power failure, after which the journal cannot restore the second record.
    const crashed = node.disk.fork('all', new SimPrng(1), { clock: node.clock });
    await node.close();
    node.disk = crashed;
    node.disk.damage(SEGMENT, 'missing');
    await put(node, SEGMENT, synced);
    await run(node);
    expect(endOf(node), 'the cluster counts on the lost record').to.equal(undefined);
    node.change({ type: 'partitionChange', topicId, partition, leader: OTHER, isr: [OTHER] });
    await node.clock.settle(node.replicas.whenHosted(topicId));
    expect(endOf(node)).to.equal(1);
    expect(directoriesOf(node)).to.deep.equal(['t-0']);
  });

  it('opens without a restart once its files are restored', async () => {
    const { node } = await stopped();
    const bytes = node.disk.contents().get(SEGMENT)!;
    node.disk.damage(SEGMENT, 'zeroed');
    await run(node);
    node.disk.damage(SEGMENT, 'missing');
    await put(node, SEGMENT, bytes);
    await node.clock.advance(11_000);
    expect(endOf(node)).to.equal(1);
  });
});
