// Three brokers behind deploy/proxies/nginx.conf, for the tests of one `describe`.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Context } from 'mocha';
import { eventually } from '../../eventually.ts';
import { startProxiedCluster, type ProxiedCluster } from '../../proxies/proxied-cluster.ts';
import { needs } from '../../requirements.ts';

export class NginxCluster {
  readonly #cleanups: (() => unknown)[] = [];

  /** Skips the tests without nginx. Call `dispose` also if it rejects. */
  async start(context: Context, settings: Readonly<Record<string, string>> = {}): Promise<ProxiedCluster> {
    needs(context, 'nginx', process.platform === 'linux' && spawnSync('nginx', ['-v']).status === 0);
    const folder = mkdtempSync(join(tmpdir(), 'tidemark-nginx-'));
    const defer = (cleanup: () => unknown): void => void this.#cleanups.unshift(cleanup);
    defer(() => rmSync(folder, { recursive: true, force: true }));
    const started = await startProxiedCluster(['nginx'], { defer }, { folder, settings });
    const http = started.clients[0]!.http();
    await eventually('a response through nginx', async () => {
      return (await http.call('AdminService/ListTopics', {})).status === 200;
    });
    return started;
  }

  async dispose(): Promise<void> {
    for (const cleanup of this.#cleanups.splice(0)) await cleanup();
  }
}
