// Prints what a setup command has written, and the commands that the operator runs next.
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { renderDocument } from '../../output/report.ts';
import { hostFolder } from './cluster-folder.ts';
import type { Host } from './compose-file.ts';
import { REMOTE_FOLDER } from './scripts.ts';

export const KEEP_FOLDER =
  'Keep a private copy of this folder away from the hosts. A restore needs it, and its keys give full access.';

/** Only the last command waits, because no node of a new cluster is ready before all voters run. */
export const startCommands = (hosts: readonly Host[], dir: string): string =>
  [
    ...(dir === '.' ? [] : [`  cd ${dir}`]),
    ...hosts.map((host) => `  scp -r ${hostFolder(host)} ${host.name}:${REMOTE_FOLDER}`),
    ...hosts.map(
      (host) =>
        `  ssh ${host.name} 'cd ${REMOTE_FOLDER} && docker compose up -d${host === hosts.at(-1) ? ' --wait' : ''}'`,
    ),
  ].join('\n');

export async function printNextSteps(
  { io, output = 'table' }: CommandContext,
  hosts: readonly Host[],
  paragraphs: readonly string[],
): Promise<undefined> {
  const document = { hosts: hosts.map((host) => ({ ...host, folder: hostFolder(host) })) };
  const text = renderDocument(output, document, () => paragraphs.map((each) => `${each}\n`));
  await writeWithBackpressure(io.stdout, text);
}
