// Runs the loads in `load/python`, in a virtual environment and with the library of the measured build.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { familyOf } from '@tidemark/harness';
import { outputOf } from '../child.ts';
import type { MeasuredSystem } from '../system.ts';
import type { Client, Workload } from './clients.ts';
import type { StreamOptions } from './options.ts';
import type { Figures } from './results.ts';

const inRepository = (path: string): string => fileURLToPath(new URL(`../../../../${path}`, import.meta.url));
const SOURCE = inRepository('tools/bench/load/python');
const ENVIRONMENT = inRepository('node_modules/.cache/python-load');
const INSTALL_MS = 300_000;

async function install(): Promise<void> {
  const pip = `${ENVIRONMENT}/bin/pip`;
  if (!existsSync(pip)) await outputOf('python3', ['-m', 'venv', ENVIRONMENT], INSTALL_MS);
  await outputOf(pip, ['install', '--quiet', '--requirement', `${SOURCE}/requirements.txt`], INSTALL_MS);
}

/** The first load installs the packages. Without Python, only these loads fail. */
export function pythonLoads(
  system: MeasuredSystem,
  { client, checkout }: { readonly client: Client; readonly checkout: string | undefined },
  { acks, keys }: StreamOptions,
  graceMs: number,
) {
  let installed: Promise<void> | undefined;
  return async (topic: string, { load }: Workload, seconds: number): Promise<Omit<Figures, 'rssBytes'>> => {
    await (installed ??= install());
    const pids = system.pids.flatMap(familyOf).join(' ');
    const flags = {
      client,
      load,
      topic,
      seconds,
      acks,
      keys,
      pids,
      grpc: system.servers,
      kafka: system.kafkaServers,
    };
    const command = [
      `PYTHONPATH=${resolve(checkout ?? inRepository(''), 'clients/python/src')}`,
      `${ENVIRONMENT}/bin/python`,
      `${SOURCE}/loads.py`,
      ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
    ];
    return JSON.parse(await outputOf('env', command, seconds * 1_000 + graceMs)) as Omit<Figures, 'rssBytes'>;
  };
}
