// A short chaos run: a leader is killed while clients are running, and nothing is lost. The run and its
// recorded history must both report a planted false acknowledgement.
import assert from 'node:assert/strict';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { HistoryChecker } from '@tidemark/simulation';
import { profileOf } from '../../../tools/chaos/profile.ts';
import { replay } from '../../../tools/chaos/recorded-history.ts';
import { runChaos } from '../../../tools/chaos/run-chaos.ts';

describe('chaos run @extended', () => {
  let folder: string;

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'tidemark-chaos-test-'));
  });

  after(async () => {
    await rm(folder, { recursive: true, force: true });
  });

  it('finds no errors after the leader is killed, but detects a false acknowledgement', async () => {
    const lines: string[] = [];
    const { history, historyPath, strikes } = await runChaos({
      seed: 1,
      forMs: 1,
      // With the short timeouts of the fast profile, a busy machine cannot keep a controller.
      profile: profileOf('default'),
      folder,
      only: ['kill-leader'],
      // Longer than the failover, so that every client has noticed the failure.
      shortMs: 3_000,
      recordsPerSecond: 300,
      plantedLosses: 1,
      say: (line) => lines.push(line),
    });
    // The planted record was never written or read. There must be no other anomalies.
    const reported = `${history.examples.join('\n')}\n${lines.join('\n')}`;
    const planted = new Map([['unseen', 1], ['lost-write', 1]]); // oxfmt-ignore
    assert.deepEqual(new Map(history.counts), planted, reported);
    assert.ok(history.acknowledged > 100, reported);
    assert.deepEqual(strikes.map(({ name, isPromised }) => [name, isPromised]), [['kill-leader', true]]); // oxfmt-ignore
    assert.ok(strikes[0]!.acknowledged >= 100, reported);

    const again = new HistoryChecker();
    await replay(historyPath, again);
    assert.deepEqual(again.report(), history);
    const kept = await readdir(folder);
    for (const name of ['history.jsonl', 'node-1', 'node-1.log', 'node-2', 'node-3']) {
      assert.ok(kept.includes(name), kept.join());
    }
  });
});
