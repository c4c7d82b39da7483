import { expect } from 'chai';
import { FIRST_METADATA_VERSION_LEVEL, isFailure, METADATA_VERSION_LEVEL } from '@tidemark/core';
import { upgradeMetadata, type MetadataNode, type UpgradingNode } from '@tidemark/quorum';
import { outcome, QuorumGroup, TIMEOUT_MS } from './quorum-group.ts';

type Call = UpgradingNode['peerRequests']['call'];

const OLD = METADATA_VERSION_LEVEL;
/** A level that exists only in tests. */
const NEW = OLD + 1;

/** Three voters and broker 4, which support `NEW` and are at `OLD`. */
async function cluster(): Promise<QuorumGroup> {
  const group = await QuorumGroup.withBroker({ voters: 3, highestLevel: NEW });
  await group.clock.settle(group.start(4));
  await group.register(4);
  await group.same();
  return group;
}

/** The node with other responses from its peers. */
const withCalls = (node: MetadataNode, call: Call): UpgradingNode => ({
  self: node.self,
  highestLevel: node.highestLevel,
  get image() {
    return node.image;
  },
  quorum: node.quorum,
  readBarrier: (timeoutMs) => node.readBarrier(timeoutMs),
  submit: (command, timeoutMs) => node.submit(command, timeoutMs),
  peerRequests: { call, serve: () => undefined },
});

const raise = (group: QuorumGroup, node: UpgradingNode, level = NEW, validateOnly = false) =>
  group.clock.settle(upgradeMetadata(node, group.clock, { level, validateOnly, timeoutMs: TIMEOUT_MS }));

async function levels(group: QuorumGroup): Promise<number[]> {
  await group.same();
  return group.running.map(({ image }) => image.metadataVersion);
}

const messageOf = (result: object): string => (isFailure(result) ? result.message : '');

describe('raising metadata.version', () => {
  it('works on any node, can be checked first and repeated, and cannot be undone', async () => {
    const group = await cluster();
    expect(await raise(group, group.node(4), NEW, true)).to.deep.equal({ previousLevel: OLD });
    expect(await levels(group)).to.deep.equal([OLD, OLD, OLD, OLD]);
    expect(await raise(group, group.node(4))).to.deep.equal({ previousLevel: OLD });
    expect(await levels(group)).to.deep.equal([NEW, NEW, NEW, NEW]);
    expect(await raise(group, group.node(1))).to.deep.equal({ previousLevel: NEW });
    expect(messageOf(await raise(group, group.node(2), OLD))).to.contain(`cannot be lowered to ${OLD}`);
    expect(messageOf(await raise(group, group.node(2), 99))).to.contain(`node 1 supports up to ${NEW}`);
    expect(await levels(group)).to.deep.equal([NEW, NEW, NEW, NEW]);
  });

  for (const id of [3, 4]) {
    const role = id === 3 ? 'voter' : 'broker';

    it(`fails while a ${role} runs the previous version`, async () => {
      const group = await cluster();
      group.kill(id);
      await group.clock.settle(group.start(id, { highestLevel: OLD }));
      await group.leader();
      const result = await raise(group, group.node(1));
      expect(outcome(result)).to.equal('INVALID_UPDATE_VERSION');
      expect(messageOf(result)).to.contain(`node ${id} supports up to ${OLD}`);
      expect(await levels(group)).to.deep.equal([OLD, OLD, OLD, OLD]);
    });

    it(`fails while a ${role} is down, because it may return with any version`, async () => {
      const group = await cluster();
      group.kill(id);
      await group.leader();
      const result = await raise(group, group.node(1));
      expect(outcome(result)).to.equal('FEATURE_UPDATE_FAILED');
      expect(messageOf(result)).to.contain(`no response from node ${id}`);
      expect(await levels(group)).to.deep.equal([OLD, OLD, OLD]);
    });
  }

  it('fails if a broker restarts after it has reported its level', async () => {
    const group = await cluster();
    const node = group.node(1);
    const call: Call = async (to, ...rest) => {
      const response = await node.peerRequests.call(to, ...rest);
      if (to !== 4) return response;
      const { id: brokerId, epoch: brokerEpoch, directoryId } = node.image.broker(4)!;
      await node.submit({ type: 'fenceBroker', brokerId, brokerEpoch }, TIMEOUT_MS);
      const registration = {
        type: 'registerBroker',
        clusterId: 'cluster',
        brokerId,
        incarnationId: directoryId,
        endpoints: [],
        rack: '',
        directoryId,
        previousBrokerEpoch: brokerEpoch,
        flushPolicy: 'ack',
      } as const;
      await node.submit(registration, TIMEOUT_MS);
      return response;
    };
    expect(messageOf(await raise(group, withCalls(node, call)))).to.contain('Broker 4 has started');
    expect(await levels(group)).to.deep.equal([OLD, OLD, OLD, OLD]);
  });

  it('stops a node with an empty disk that does not support the level @extended', async () => {
    const group = await cluster();
    await raise(group, group.node(1));
    await group.clock.settle(group.start(5, { highestLevel: OLD }));
    await group.until(() => group.fatal.length > 0);
    expect(String(group.fatal[0])).to.contain(`has metadata.version ${NEW}`).and.to.contain('newer version');
  });
});

describe('the metadata of a development build', () => {
  it('stops a node that gets it', async () => {
    const group = new QuorumGroup({ voters: 1, initialLevel: FIRST_METADATA_VERSION_LEVEL - 1 });
    await group.clock.settle(group.start(1));
    await group.until(() => group.fatal.length > 0);
    expect(String(group.fatal[0])).to.contain('created by a development build');
  });
});
