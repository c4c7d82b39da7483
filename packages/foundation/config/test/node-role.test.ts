import { expect } from 'chai';
import {
  brokerConfigs,
  checkBrokerOverrides,
  describeProblems,
  nodeRole,
  resolveConfig,
} from '@tidemark/config';

function resolved(...lines: readonly string[]) {
  return resolveConfig(brokerConfigs, { file: lines.join('\n') });
}

function role(...lines: readonly string[]) {
  const result = resolved(...lines);
  if (!result.ok) throw new Error(describeProblems(result.problems));
  return nodeRole(result.config);
}

function errorOf(...lines: readonly string[]): string {
  const result = resolved(...lines);
  return result.ok ? '' : describeProblems(result.problems);
}

const THREE = 'controller.quorum.voters=2@b:9291,1@a:9291,3@[::1]:9291';

describe('the role of a node', () => {
  it('is broker and controller of a single-node cluster by default', () => {
    expect(role()).to.deep.equal({
      isBroker: true,
      isController: true,
      membership: 'alone',
      voters: [],
      bootstrapServers: [],
    });
  });

  it('is a voter if controller.quorum.voters lists the node, otherwise an observer that can be added', () => {
    expect(role('node.id=1', THREE)).to.deep.equal({
      isBroker: true,
      isController: true,
      membership: 'voter',
      bootstrapServers: [],
      voters: [
        { nodeId: 1, host: 'a', port: 9291 },
        { nodeId: 2, host: 'b', port: 9291 },
        { nodeId: 3, host: '::1', port: 9291 },
      ],
    });
    expect(role('node.id=4', 'process.roles=controller', THREE)).to.include({
      isBroker: false,
      isController: true,
      membership: 'joining',
    });
  });

  it('requires other nodes as voters if the node is only a broker', () => {
    expect(role('node.id=4', 'process.roles=broker', THREE)).to.include({
      isController: false,
      membership: 'observer',
    });
    expect(errorOf('node.id=4', 'process.roles=broker')).to.contain('needs it to find the controllers');
    expect(errorOf('node.id=2', 'process.roles=broker', THREE)).to.contain(
      'lists this node (2), which does not have the controller role',
    );
  });

  it('requires at least one valid process role', () => {
    expect(errorOf('process.roles=')).to.contain('is empty');
    expect(errorOf('process.roles=controller,observer')).to.contain('broker, controller');
  });

  it('requires a CLIENT listener for brokers and a PEER listener in a cluster', () => {
    const client = 'listeners=CLIENT://:9290';
    const peer = 'listeners=PEER://:9291';
    expect(errorOf(client)).to.equal('');
    expect(errorOf(peer)).to.contain('without a CLIENT listener');
    expect(errorOf(client, 'node.id=1', THREE)).to.contain('cannot reach a node without a PEER listener');
    expect(errorOf(client, 'controller.quorum.voters=1@a:9291')).to.equal('');
    expect(errorOf(client, 'process.roles=controller')).to.contain('the brokers cannot reach');
    expect(errorOf(peer, 'process.roles=controller', 'node.id=1', THREE)).to.equal('');
    expect(errorOf(client, 'process.roles=broker', 'node.id=4', THREE)).to.contain('PEER');
  });
});

describe('controller.quorum.voters', () => {
  const voters = (text: string): string => errorOf(`controller.quorum.voters=${text}`);

  it('rejects invalid syntax, duplicate ids or addresses and unreachable addresses with a reason', () => {
    expect(voters('a:9291')).to.contain('is not a voter').and.to.contain('1@node-1:9291');
    expect(voters('1@a')).to.contain('is not a voter');
    expect(voters('1@a:0')).to.contain('port 0 is out of range');
    expect(voters('1@a:70000')).to.contain('port 70000 is out of range');
    expect(voters('2147483648@a:1')).to.contain('node id 2147483648 is out of range');
    expect(voters('1@a:1,1@b:1')).to.contain('lists node 1 twice');
    expect(voters('1@a:1,2@a:1')).to.contain('nodes 1 and 2 share a:1');
    expect(voters('1@0.0.0.0:9291')).to.contain('other nodes cannot connect to');
  });

  it('allows at most nine voters', () => {
    const many = (count: number): string =>
      Array.from({ length: count }, (_, index) => `${index + 1}@host-${index + 1}:9291`).join(',');
    expect(voters(many(9))).to.equal('');
    expect(voters(many(10))).to.contain('lists 10 voters, above the maximum of 9');
  });

  it('can be replaced by addresses without IDs', () => {
    const servers = (list: string) => ['process.roles=broker', `controller.quorum.bootstrap.servers=${list}`];
    expect(role(...servers('a:9093')).bootstrapServers).to.deep.equal([{ host: 'a', port: 9093 }]);
    expect(errorOf(...servers('1@a:9093'))).to.contain('Use host:port');
  });
});

describe('cluster timeouts', () => {
  it('require a session longer than the heartbeat interval', () => {
    expect(errorOf('broker.session.timeout.ms=2000')).to.contain(
      'is not above broker.heartbeat.interval.ms (2000)',
    );
    expect(errorOf('broker.session.timeout.ms=2001')).to.equal('');
  });

  it('have the same defaults as in Kafka', () => {
    const result = resolved();
    if (!result.ok) throw new Error(describeProblems(result.problems));
    const shown = (name: Parameters<typeof result.config.shown>[0]): string => result.config.shown(name);
    expect(shown('controller.quorum.election.timeout.ms')).to.equal('1000');
    expect(shown('controller.quorum.fetch.timeout.ms')).to.equal('2000');
    expect(shown('broker.session.timeout.ms')).to.equal('9000');
    expect(shown('metadata.log.max.record.bytes.between.snapshots')).to.equal('20971520');
    expect(shown('metadata.max.retention.bytes')).to.equal('104857600');
  });

  it('cannot be changed at run time, unlike unclean.leader.election.enable', () => {
    const problems = (name: string, value: string) =>
      checkBrokerOverrides(new Map([[name, value]]), 'dynamic-default');
    expect(problems('broker.session.timeout.ms', '10000')).to.have.length(1);
    expect(problems('unclean.leader.election.enable', 'true')).to.deep.equal([]);
  });
});
