// Tests what `host.brokers` derives from one configuration, and how it merges the metrics of its brokers.
import { expect } from 'chai';
import { brokerConfigs, describeProblems, resolveConfig, type BrokerConfig } from '@tidemark/config';
import { brokerCount, hostBrokers, type MachineInfo } from '../src/host/host-layout.ts';
import { mergeMetrics } from '../src/host/merged-metrics.ts';

const GIB = 1024 ** 3;
const machine: MachineInfo = { cores: 4, memoryBytes: 16 * GIB, hostName: 'here', entries: [] };

function configOf(lines: readonly string[], flags = {}): BrokerConfig {
  const resolved = resolveConfig(brokerConfigs, { file: lines.join('\n'), flags });
  if (!resolved.ok) throw new Error(describeProblems(resolved.problems));
  return resolved.config;
}

/** The configurations as the processes resolve them. */
const brokersOf = (...lines: readonly string[]): readonly BrokerConfig[] =>
  hostBrokers(configOf(lines), machine, 9292).map(({ settings }) => configOf(lines, settings));

describe('the brokers of a host', () => {
  it('get their IDs, ports and directories from the first, which alone is a controller', () => {
    const brokers = brokersOf(
      'host.brokers=2',
      'node.id=2',
      'log.dirs=/data',
      'controller.quorum.voters=1@a:9291,2@b:9291,3@c:9291',
      'advertised.listeners=CLIENT://outside:19290',
    );
    const names = [
      'node.id',
      'host.id',
      'process.roles',
      'log.dirs',
      'listeners',
      'advertised.listeners',
    ] as const;
    expect(brokers.map((config) => names.map((name) => config.shown(name)).join(' '))).to.deep.equal([
      '2 host-2 broker,controller /data CLIENT://0.0.0.0:9290,PEER://0.0.0.0:9291,HTTP://127.0.0.1:0 CLIENT://outside:19290,PEER://here:9291,HTTP://here:9292',
      '1002 host-2 broker /data/node.1002 CLIENT://0.0.0.0:9300,PEER://0.0.0.0:9301,HTTP://127.0.0.1:0 CLIENT://outside:19300,PEER://here:9301,HTTP://here:9292',
    ]);
  });

  it('use the first as their controller, and one replica for internal topics, if the host is alone', () => {
    const second = brokersOf('host.brokers=2')[1]!;
    expect(second.get('controller.quorum.voters')).to.deep.equal(['1@here:9291']);
    expect(second.get('offsets.topic.replication.factor')).to.equal(1);
    expect(second.get('transaction.state.log.min.isr')).to.equal(1);
    expect(second.isSet('default.replication.factor')).to.equal(false);
  });

  it('keep the listener names of a Kafka configuration', () => {
    const second = brokersOf(
      'host.brokers=2',
      'broker.id=4',
      'process.roles=broker',
      'controller.quorum.voters=1@a:9093',
      'controller.listener.names=CONTROLLER',
      'listeners=PLAINTEXT://:9092',
      'advertised.listeners=PLAINTEXT://b:9092',
    )[1]!;
    expect(second.get('node.id')).to.equal(1004);
    expect(second.get('advertised.listeners')).to.include.members([
      'PLAINTEXT://b:9102',
      'CONTROLLER://b:9301',
    ]);
  });

  it('follow the cores and the memory, but never become fewer than have data', () => {
    const count = (parts: Partial<MachineInfo>) =>
      brokerCount(configOf(['host.brokers=0']), { ...machine, ...parts });
    expect(count({})).to.equal(4);
    expect(count({ memoryBytes: 2.5 * GIB })).to.equal(2);
    expect(count({ memoryBytes: 0.5 * GIB })).to.equal(1);
    expect(count({ cores: 1, entries: ['orders-0', 'node.5001'] })).to.equal(6);
  });

  it('are rejected if IDs or ports could collide, or without a host', () => {
    expect(() => brokersOf('host.brokers=2', 'node.id=1001')).to.throw('not below host.node.id.step');
    expect(() => brokersOf('host.brokers=2', 'host.port.step=2')).to.throw(
      'CLIENT of node 1001 would get port 9292',
    );
    expect(() => brokersOf('host.brokers=2', 'host.id=')).to.throw('could hold all replicas');
    expect(() => brokersOf('host.brokers=2', 'process.roles=controller')).to.throw('needs the broker role');
  });
});

describe('the metrics of a host', () => {
  it('have one header for each family, and the node ID in each sample', () => {
    const page = (id: number) =>
      `# HELP a A.\n# TYPE a gauge\na 1\n\n# TYPE b histogram\nb_bucket{le="1"} 2\nb_sum{} 3\n# TYPE c gauge\nc{v="x",node_id="${id}"} 1\n`;
    expect(mergeMetrics(new Map([1, 2].map((id) => [id, page(id)]))).split('\n')).to.deep.equal([
      '# HELP a A.',
      '# TYPE a gauge',
      'a{node_id="1"} 1',
      'a{node_id="2"} 1',
      '# TYPE b histogram',
      'b_bucket{node_id="1",le="1"} 2',
      'b_sum{node_id="1"} 3',
      'b_bucket{node_id="2",le="1"} 2',
      'b_sum{node_id="2"} 3',
      '# TYPE c gauge',
      'c{v="x",node_id="1"} 1',
      'c{v="x",node_id="2"} 1',
      '',
    ]);
  });
});
