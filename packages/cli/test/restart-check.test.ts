// Tests what `tidemark cluster can-restart --wait` prints, and when it ends.
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import { restartRows } from '@tidemark/operations';
import { waitForRestart, type RestartCheck } from '../src/commands/cluster/restart-check.ts';
import { Interruption } from '../src/interruption.ts';

const voter = (nodeId: number, lastContactMs = 100) =>
  ({
    nodeId,
    lastContactMs,
    directoryId: '',
    host: '',
    port: 0,
    matchOffset: 0,
    lag: 0,
    state: 'replicating',
  }) as const;
const partition = (inSyncReplicas: readonly number[]) => ({
  topic: 'orders',
  partition: 0,
  replicaIds: [1, 2, 3],
  minInsyncReplicas: 2,
  inSyncReplicas,
});
const single = { ...partition([1]), replicaIds: [1], minInsyncReplicas: 1 };
const quorum = { leaderId: 1, voters: [1, 2, 3].map((id) => voter(id)) };

describe('waiting for a restart', () => {
  async function wait(check: RestartCheck, timeoutMs?: number) {
    const stderr = new PassThrough({ encoding: 'utf8' });
    const context = {
      cluster: { brokers: [], clientConfig: {}, patient: timeoutMs !== undefined, timeoutMs: timeoutMs ?? 1 },
      io: { stdin: stderr, stdout: stderr, stderr, environment: {} },
      interruption: new Interruption(() => undefined),
    };
    const result = await waitForRestart(context, check).catch(String);
    return { result, printed: await text(stderr.end()) };
  }

  it('ends at once if waiting cannot help', async () => {
    const rows = restartRows([1], [single], quorum);
    expect(await wait(() => Promise.resolve(rows))).to.deep.equal({ result: rows, printed: '' });
  });

  it('says what it waits for, and fails after the timeout', async () => {
    const rows = restartRows([1], [partition([1, 3])], quorum);
    const { result, printed } = await wait(() => Promise.resolve(rows), 1);
    expect(printed).to.equal('waiting: without node 1, writes with acks=all would be rejected: orders:0\n');
    expect(result).to.contain('(--timeout): without node 1');
  });

  it('keeps the timeout if the cluster is down or does not respond', async () => {
    const down = await wait(() => Promise.reject(new TidemarkError('NETWORK_EXCEPTION', 'refused')), 1);
    expect(down.result).to.contain('(--timeout): NETWORK_EXCEPTION: refused');
    expect((await wait(() => new Promise(() => undefined), 1)).result).to.contain('has not responded');
  });
});
