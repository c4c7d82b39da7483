// Runs sequences on a new Tidemark broker in this process.

import { TestBroker } from '../../../broker/test/harness.ts';
import { runSequences } from './runner.ts';
import type { Exchange, Sequence } from './sequence.ts';
import { CLUSTER_ID, commonSettings } from './settings.ts';

export async function runOnTidemark(sequences: readonly Sequence[]): Promise<Exchange[]> {
  const startedMs = Date.now();
  const running = await TestBroker.start({
    ...commonSettings,
    'cluster.id': CLUSTER_ID,
    listeners: 'CLIENT://127.0.0.1:0,KAFKA://127.0.0.1:0,KAFKA_SASL://127.0.0.1:0',
    'listener.security.protocol.map': 'KAFKA_SASL:SASL_PLAINTEXT',
    'authorizer.class.name': 'StandardAuthorizer',
    'flush.policy': 'os',
  });
  try {
    const { ports } = running.broker;
    return await runSequences(sequences, {
      startedMs,
      ports: [ports.get('KAFKA')!, ports.get('KAFKA_SASL')!],
      logDir: running.folder,
    });
  } finally {
    await running.stop();
  }
}
