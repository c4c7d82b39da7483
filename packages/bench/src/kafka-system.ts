// Apache Kafka, started by a script.
import { minInSyncReplicas } from './cell.ts';
import { peer, type Peer } from './kafka-tools.ts';
import type { MeasuredSystem } from './system.ts';

const MAX_START_MS = 120_000;

/** `settings`: further lines of `server.properties`. */
export async function startKafka(
  kafka: Peer,
  brokers: number,
  maxSeconds: number,
  settings: readonly string[] = [],
): Promise<MeasuredSystem> {
  const maxMs = maxSeconds * 1_000;
  const servers = (await peer(kafka, 'up', [String(brokers), ...settings], MAX_START_MS))
    .trim()
    .split('\n')
    .at(-1)!;
  const pids = (await peer(kafka, 'pids', [], 10_000)).trim().split('\n').map(Number);
  const topics = async (...args: readonly string[]): Promise<void> => {
    await peer(kafka, 'run', ['topics', '--bootstrap-server', servers, ...args], maxMs);
  };
  return {
    name: 'kafka',
    kafkaServers: servers,
    pids,
    createTopic: async (topic, cell) => {
      const flush = cell.flush === 'ack' ? ['--config', 'flush.messages=1'] : [];
      const shape = ['--partitions', String(cell.partitions), '--replication-factor', String(cell.replicas)];
      const inSync = ['--config', `min.insync.replicas=${minInSyncReplicas(cell)}`];
      await topics('--create', '--topic', topic, ...shape, ...inSync, ...flush);
    },
    deleteTopic: (topic) => topics('--delete', '--topic', topic),
    stop: async () => {
      await peer(kafka, 'down', [], 60_000);
    },
  };
}
