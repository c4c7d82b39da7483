// A cluster of Apache Kafka on free loopback ports, with the heap and the JVM options that Kafka ships. Each
// broker is also a controller.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@tidemark/launcher';
import { minInSyncReplicas } from './cell.ts';
import { installKafka, KAFKA_JVM_OPTIONS, runKafkaTool } from './kafka-jars.ts';
import { spawnKafka, type KafkaProcess } from './kafka-process.ts';
import type { MeasuredSystem } from './system.ts';

/** Kafka needs 16 bytes in Base64. */
const CLUSTER_ID = Buffer.from('tidemark-benches').toString('base64url');

function clusterSettings(controllers: readonly string[]): readonly string[] {
  const replicas = Math.min(3, controllers.length);
  return [
    'process.roles=broker,controller',
    `controller.quorum.voters=${controllers.map((address, at) => `${at + 1}@${address}`).join(',')}`,
    'controller.listener.names=CONTROLLER',
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'inter.broker.listener.name=PLAINTEXT',
    `offsets.topic.replication.factor=${replicas}`,
    `transaction.state.log.replication.factor=${replicas}`,
    'transaction.state.log.min.isr=1',
    `share.coordinator.state.topic.replication.factor=${replicas}`,
    `share.coordinator.state.topic.min.isr=${replicas < 3 ? 1 : 2}`,
    'group.initial.rebalance.delay.ms=0',
  ];
}

/**
 * `maxSeconds`: limit of one command. `settings`: further lines of `server.properties`. `environment`:
 * further variables of the brokers.
 */
export async function startKafka(
  brokers: number,
  maxSeconds: number,
  settings: readonly string[] = [],
  environment: Readonly<Record<string, string>> = {},
): Promise<MeasuredSystem> {
  await installKafka();
  const directory = await mkdtemp(join(tmpdir(), 'tidemark-bench-kafka-'));
  const addresses = (await freePorts(2 * brokers)).map((port) => `127.0.0.1:${port}`);
  const [listeners, controllers] = [addresses.slice(0, brokers), addresses.slice(brokers)];
  const processes: KafkaProcess[] = [];
  const spawning = listeners.map(async (listener, at) => {
    const folder = join(directory, String(at + 1));
    const own = [
      `node.id=${at + 1}`,
      `listeners=PLAINTEXT://${listener},CONTROLLER://${controllers[at]}`,
      `log.dirs=${join(folder, 'data')}`,
    ];
    const server = await spawnKafka({
      folder,
      clusterId: CLUSTER_ID,
      settings: [...clusterSettings(controllers), ...own, ...settings],
      jvmOptions: ['-Xms1g', '-Xmx1g', ...KAFKA_JVM_OPTIONS],
      environment,
    });
    processes.push(server);
  });
  const stop = async (): Promise<void> => {
    await Promise.allSettled(spawning);
    await Promise.all(processes.map((server) => server.kill()));
    await rm(directory, { recursive: true, force: true });
  };
  try {
    await Promise.all(spawning);
    await Promise.all(processes.map((server) => server.untilReady()));
  } catch (error) {
    await stop();
    throw error;
  }
  const servers = listeners.join(',');
  const topics = async (...args: readonly string[]): Promise<void> => {
    await runKafkaTool(
      'org.apache.kafka.tools.TopicCommand',
      ['--bootstrap-server', servers, ...args],
      maxSeconds * 1_000,
    );
  };
  return {
    name: 'kafka',
    kafkaServers: servers,
    pids: processes.map(({ pid }) => pid),
    createTopic: async (topic, cell) => {
      const flush = cell.flush === 'ack' ? ['--config', 'flush.messages=1'] : [];
      const shape = ['--partitions', String(cell.partitions), '--replication-factor', String(cell.replicas)];
      const inSync = ['--config', `min.insync.replicas=${minInSyncReplicas(cell)}`];
      await topics('--create', '--topic', topic, ...shape, ...inSync, ...flush);
    },
    deleteTopic: (topic) => topics('--delete', '--topic', topic),
    checkRunning: () => processes.forEach((server) => server.checkRunning()),
    stop,
  };
}
