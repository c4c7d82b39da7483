// Implements `tidemark topic export` and `apply`: saves the definitions of a cluster to a file and applies
// such a file.
import { writeFile } from 'node:fs/promises';
import {
  applyChanges,
  clusterManifest,
  manifestChanges,
  MAX_MANIFEST_BYTES,
  omittedRetention,
  parseManifest,
  type ManifestChange,
  type Manifest,
} from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure } from '../../exit.ts';
import { inputName, readInput } from '../../input-stream.ts';
import { toYaml } from '../../output/yaml.ts';
import { confirm } from '../confirmation.ts';

export async function exportManifest(
  context: CommandContext,
  names: readonly string[],
  { file = '-' }: { readonly file?: string },
): Promise<undefined> {
  const manifest = await withAdmin(context.cluster, (admin) =>
    clusterManifest(admin, names, (section, { message }) =>
      context.io.stderr.write(`the section "${section}" is left out: ${message}\n`),
    ),
  );
  const text = context.output === 'json' ? `${JSON.stringify(manifest, null, 2)}\n` : toYaml(manifest);
  if (file === '-') await writeWithBackpressure(context.io.stdout, text);
  else await writeFile(file, text);
}

async function readManifest(context: CommandContext, path: string): Promise<Manifest> {
  return parseManifest(await readInput(context.io, path, MAX_MANIFEST_BYTES), inputName(path));
}

const SIGNS = { add: '+', change: '~', remove: '-' } as const;

interface ApplyOptions {
  readonly file: string;
  readonly prune?: boolean;
  readonly dryRun?: boolean;
}

export async function applyManifest(
  context: CommandContext,
  _: readonly string[],
  { file, prune = false, dryRun = false }: ApplyOptions,
): Promise<undefined> {
  const wanted = await readManifest(context, file);
  await withAdmin(context.cluster, async (admin) => {
    const changes = await manifestChanges(admin, wanted, { prune });
    await show(context, changes);
    const risks = await omittedRetention(admin, changes);
    if (risks.length > 0)
      throw new CommandFailure(
        `nothing was changed, because the file lacks settings that keep records in the object store:\n${risks.join('\n')}`,
        {
          hint: 'add them to the file, with the first value to keep the records, or with the second to delete them',
        },
      );
    if (changes.length === 0 || dryRun) return;
    await confirm(context, `Apply ${changes.length} ${changes.length === 1 ? 'change' : 'changes'}?`);
    let applied = 0;
    try {
      await applyChanges(admin, changes, () => applied++);
    } finally {
      context.io.stderr.write(`Applied ${applied} of ${changes.length} changes.\n`);
    }
  });
}

async function show(context: CommandContext, changes: readonly ManifestChange[]): Promise<void> {
  const { output = 'table', io } = context;
  if (output === 'json' || output === 'yaml') {
    const rows = changes.map(({ kind, text }) => ({ kind, text }));
    await writeWithBackpressure(
      io.stdout,
      output === 'json' ? `${JSON.stringify(rows, null, 2)}\n` : toYaml(rows),
    );
    return;
  }
  const lines = changes.map(({ kind, text }) => `${SIGNS[kind]} ${text}\n`);
  await writeWithBackpressure(
    io.stdout,
    lines.length === 0 ? 'No changes: the cluster matches the file.\n' : lines.join(''),
  );
}
