// Whole nodes with default settings on simulated ports, whose disks stop responding or are full.

import { expect } from 'chai';
import type { PartitionIndex } from '@tidemark/core';
import { noClients, startCluster } from './node-cluster.ts';

const syncs = (operation: string): boolean => operation === 'sync';

describe('a node whose disk hangs', () => {
  for (const settings of ['', 'broker.unreachable.timeout.ms=0']) {
    it(`relinquishes its roles within 10 s although it is idle, and returns (${settings || 'defaults'})`, async () => {
      const { clock, controller, fenced } = await startCluster(3, settings);
      const { node, hang, errors } = controller();
      hang.begin(syncs);
      await clock.advance(8_000);
      expect(controller().node).not.to.equal(node);
      expect(fenced()).to.deep.equal([node.self]);
      expect(node.broker!.lifecycle.isIsolated).to.equal(true);
      expect(node.disk.problem).to.match(/the disk of \/data hangs: sync \S+ has not returned for \d+ ms/);
      expect(errors.join()).to.contain('the disk hangs');
      await clock.advance(60_000);
      expect(fenced()).to.deep.equal([node.self]);
      expect(controller().node.disk.hangingNodes).to.deep.equal([node.self]);
      hang.release();
      await clock.advance(8_000);
      expect(fenced()).to.deep.equal([]);
      expect(node.broker!.lifecycle.isIsolated).to.equal(false);
      expect(node.disk.problem).to.equal(undefined);
      expect(controller().node.disk.hangingNodes).to.deep.equal([]);
    });
  }

  for (const isController of [false, true]) {
    it(`is fenced after a stall of 3 s, but not of 1.9 s, ${isController ? 'as' : 'beside'} the active controller`, async () => {
      const { clock, machines, controller, fenced } = await startCluster(3);
      const { node, hang } = machines.find((each) => (each === controller()) === isController)!;
      hang.begin(syncs);
      await clock.advance(1_900);
      hang.release();
      await clock.advance(500);
      expect([fenced(), node.disk.isWithdrawn]).to.deep.equal([[], false]);
      hang.begin(syncs);
      await clock.advance(3_000);
      expect(fenced()).to.deep.equal([node.self]);
    });
  }

  it('reports nothing if all disks stall for 4 s', async () => {
    const { clock, machines } = await startCluster(3);
    for (const { hang } of machines) hang.begin(syncs);
    await clock.advance(4_000);
    for (const { node, errors } of machines)
      expect([node.disk.problem, node.disk.hangingNodes, errors]).to.deep.equal([undefined, [], []]);
  });

  it('notices a read that hangs', async () => {
    const { clock, machines, controller, fenced } = await startCluster(3);
    const { node, hang } = machines.find((each) => each !== controller())!;
    const topic = { name: 't', partitionCount: 1, replicationFactor: 3, assignments: [], configs: new Map() };
    hang.begin((operation) => ['read', 'list', 'stat'].includes(operation));
    void node.metadata.submit({ type: 'createTopics', topics: [topic], validateOnly: false }, 1_000);
    await clock.advance(8_000);
    expect(fenced()).to.deep.equal([node.self]);
  });

  for (const count of [1, 2, 3]) {
    it(`reports it, but keeps its roles if none of ${count} nodes could take over`, async () => {
      const { clock, machines, fenced } = await startCluster(count);
      const hanging = count === 2 ? machines.slice(1) : machines;
      for (const { hang } of hanging) {
        hang.begin(syncs);
        await clock.advance(300);
      }
      await clock.advance(30_000);
      expect(fenced()).to.deep.equal([]);
      for (const { node } of hanging) {
        expect(node.disk.problem).to.contain('hangs');
        expect(node.disk.isProblemShared).to.equal(hanging.length > 1);
        expect(node.broker!.lifecycle.isIsolated).to.equal(false);
      }
    });
  }

  for (const [count, withinMs] of [
    [3, 1_000],
    [1, 15_000],
  ] as const) {
    it(`abandons its shutdown within ${withinMs} ms in a cluster of ${count}`, async () => {
      const { clock, controller } = await startCluster(count);
      const { node, hang } = controller();
      hang.begin(syncs);
      await clock.advance(8_000);
      let cause: unknown;
      node.close(noClients).catch((thrown: unknown) => (cause = thrown));
      await clock.advance(withinMs);
      expect(String(cause)).to.contain('the disk of /data hangs');
    });
  }

  it('shuts down cleanly if the disk is only very slow', async () => {
    const { clock, controller } = await startCluster(1);
    const { node, hang } = controller();
    hang.begin(syncs);
    clock.setTimer(15_000, () => hang.release());
    await clock.settle(node.close(noClients));
  });
});

describe('a node whose disk is full', () => {
  it('starts, and keeps its reserve for the next start @extended', async () => {
    const { clock, machines } = await startCluster(1, '', { hasRealReserve: true });
    let machine = machines[0]!;
    for (const name of ['a', 'b']) {
      // Each start begins a leader epoch in these logs.
      const topics = [
        { name, partitionCount: 20, replicationFactor: 1, assignments: [], configs: new Map() },
      ];
      const { metadata } = machine.node;
      void metadata.submit({ type: 'createTopics', topics, validateOnly: false }, 1_000);
      await clock.advance(1_000);
      machine = await clock.settle(machine.restartFull(), 100_000);
      expect(machine.node.broker!.replicas.partition('a', 0 as PartitionIndex)?.isLeader).to.equal(true);
      expect((await clock.settle(machine.disk.stat('.reserve')))!.sizeBytes).to.be.above(4 * 1024 * 1024);
    }
  });

  for (const isController of [false, true]) {
    it(`is fenced within a second ${isController ? 'as' : 'beside'} the active controller, and returns${isController ? '' : ' @extended'}`, async () => {
      const { clock, machines, controller, fenced } = await startCluster(3);
      const { node, setFull } = machines.find((each) => (each === controller()) === isController)!;
      const topic = {
        name: 't',
        partitionCount: 3,
        replicationFactor: 3,
        assignments: [],
        configs: new Map(),
      };
      const { metadata } = controller().node;
      await clock.settle(
        metadata.submit({ type: 'createTopics', topics: [topic], validateOnly: false }, 1_000),
      );
      await clock.advance(1_000);
      setFull(true);
      const configs = new Map([['retention.ms', '1000']]);
      const topics = Array.from({ length: 50 }, (_, at) => ({ ...topic, name: `large-${at}`, configs }));
      void metadata.submit({ type: 'createTopics', topics, validateOnly: false }, 1_000);
      await clock.advance(1_000);
      expect(fenced()).to.deep.equal([node.self]);
      const isAware = node.broker!.lifecycle.isIsolated || node.metadata.image.broker(node.self)!.fenced;
      expect(isAware, 'it sends its clients to other brokers').to.equal(true);
      expect(controller().node.disk.hangingNodes).to.deep.equal([]);
      setFull(false);
      await clock.advance(8_000);
      expect(fenced()).to.deep.equal([]);
    });
  }
});
