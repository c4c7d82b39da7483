import { expect } from 'chai';
import { brokerConfigs, resolveConfig } from '@tidemark/config';
import { failure, isFailure } from '@tidemark/core';
import { upgradeMetadata, type MetadataNode, type UpgradingNode } from '@tidemark/quorum';
import { outcome, QuorumGroup, TIMEOUT_MS } from './quorum-group.ts';

type Call = UpgradingNode['peerRequests']['call'];

/** Three voters and broker 4, at level 1. */
async function cluster(): Promise<QuorumGroup> {
  const resolved = resolveConfig(brokerConfigs, { file: 'metadata.version.initial=1' });
  if (!resolved.ok) throw new RangeError('not a configuration');
  const group = await QuorumGroup.withBroker({ voters: 3, controllerConfig: resolved.config });
  await group.clock.settle(group.start(4));
  await group.register(4);
  await group.same();
  return group;
}

/** The node with other responses from its peers. */
const withCalls = (node: MetadataNode, call: Call): UpgradingNode => ({
  self: node.self,
  get image() {
    return node.image;
  },
  quorum: node.quorum,
  readBarrier: (timeoutMs) => node.readBarrier(timeoutMs),
  submit: (command, timeoutMs) => node.submit(command, timeoutMs),
  peerRequests: { call, serve: () => undefined },
});

const raise = (group: QuorumGroup, node: UpgradingNode, level = 2, validateOnly = false) =>
  group.clock.settle(upgradeMetadata(node, group.clock, { level, validateOnly, timeoutMs: TIMEOUT_MS }));

async function levels(group: QuorumGroup): Promise<number[]> {
  await group.same();
  return group.running.map(({ image }) => image.metadataVersion);
}

const messageOf = (result: object): string => (isFailure(result) ? result.message : '');

describe('raising metadata.version', () => {
  it('works on any node, can be checked first and repeated, and cannot be undone', async () => {
    const group = await cluster();
    expect(await raise(group, group.node(4), 2, true)).to.deep.equal({ previousLevel: 1 });
    expect(await levels(group)).to.deep.equal([1, 1, 1, 1]);
    expect(await raise(group, group.node(4))).to.deep.equal({ previousLevel: 1 });
    expect(await levels(group)).to.deep.equal([2, 2, 2, 2]);
    expect(await raise(group, group.node(1))).to.deep.equal({ previousLevel: 2 });
    expect(messageOf(await raise(group, group.node(2), 1))).to.contain('cannot be lowered to 1');
    expect(messageOf(await raise(group, group.node(2), 99))).to.contain('node 1 supports up to 2');
    expect(await levels(group)).to.deep.equal([2, 2, 2, 2]);
  });

  for (const id of [3, 4]) {
    const role = id === 3 ? 'voter' : 'broker';

    it(`fails while a ${role} runs the previous version`, async () => {
      const group = await cluster();
      const node = group.node(1);
      const call: Call = (to, ...rest) =>
        to === id ? Promise.resolve(failure('UNSUPPORTED_VERSION')) : node.peerRequests.call(to, ...rest);
      const result = await raise(group, withCalls(node, call));
      expect(outcome(result)).to.equal('INVALID_UPDATE_VERSION');
      expect(messageOf(result)).to.contain(`node ${id} supports up to 1`);
      expect(await levels(group)).to.deep.equal([1, 1, 1, 1]);
    });

    it(`fails while a ${role} is down, because it may return with any version`, async () => {
      const group = await cluster();
      group.kill(id);
      await group.leader();
      const result = await raise(group, group.node(1));
      expect(outcome(result)).to.equal('FEATURE_UPDATE_FAILED');
      expect(messageOf(result)).to.contain(`no response from node ${id}`);
      expect(await levels(group)).to.deep.equal([1, 1, 1]);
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
    expect(await levels(group)).to.deep.equal([1, 1, 1, 1]);
  });
});
