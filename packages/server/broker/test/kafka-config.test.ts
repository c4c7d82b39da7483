// Nodes that start with the configuration of Kafka nodes.

import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { startBroker, type RunningBroker } from '@tidemark/broker';
import { brokerConfigs, describeProblems, resolveConfig } from '@tidemark/config';
import { adminService } from '@tidemark/grpc';
import { TestBroker } from './harness.ts';

describe('a cluster with the variables of Kafka’s image', () => {
  const nodes: RunningBroker[] = [];
  let directory: string;

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'tidemark-kafka-config-'));
  });

  after(async () => {
    for (const node of nodes.reverse()) await node.close(0);
    await rm(directory, { recursive: true, force: true });
  });

  async function start(id: number, variables: Record<string, string>): Promise<RunningBroker> {
    const environment = {
      KAFKA_NODE_ID: String(id),
      KAFKA_LOG_DIRS: join(directory, String(id)),
      KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
      KAFKA_CONTROLLED_SHUTDOWN_ENABLE: 'false',
      TIDEMARK_LOGGING_LEVEL: 'fatal',
      ...variables,
    };
    const resolved = resolveConfig(brokerConfigs, { environment });
    if (!resolved.ok) throw new Error(describeProblems(resolved.problems));
    const node = await startBroker({ config: resolved.config });
    nodes.push(node);
    return node;
  }

  it('forms from a controller and brokers that know only its address', async () => {
    const controller = await start(7, {
      KAFKA_PROCESS_ROLES: 'controller',
      KAFKA_LISTENERS: 'CONTROLLER://127.0.0.1:0',
    });
    const variables = {
      KAFKA_PROCESS_ROLES: 'broker',
      KAFKA_LISTENERS: 'PLAINTEXT://127.0.0.1:0',
      KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: controller.addresses['PEER']!,
    };
    // Both want the same ports for their implicit listeners.
    for (const broker of [await start(1, variables), await start(2, variables)]) {
      expect(broker.clusterId).equal(controller.clusterId);
      expect(broker.addresses).keys('KAFKA_PLAINTEXT', 'PEER', 'HTTP');
      expect((await fetch(`http://${broker.addresses['HTTP']!}/metrics`)).status).equal(200);
    }
  });
});

describe('max.connections', () => {
  it('can be changed at run time', async () => {
    const broker = await TestBroker.start();
    try {
      const resource = { type: 'CONFIG_RESOURCE_TYPE_BROKER', name: '' } as const;
      await broker.call(adminService.AlterConfigs, {
        resources: [{ resource, changes: [{ name: 'max.connections', value: '1' }] }],
      });
      const socket = connect(broker.port, '127.0.0.1');
      // An accepted connection would get the settings of HTTP/2.
      const first = await Promise.race([
        once(socket, 'data').then(() => 'data'),
        once(socket, 'close').then(() => 'close'),
      ]);
      socket.destroy();
      expect(first).equal('close');
    } finally {
      await broker.stop();
    }
  });
});
