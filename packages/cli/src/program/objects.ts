// Declares `tidemark objects ...`.
import type { Command } from 'commander';
import { setLazyAction, withClusterOptions, type ProgramHost } from './command.ts';

const load = () => import('../commands/topic/doubtful-objects.ts');

export function declareObjectsCommands(host: ProgramHost, program: Command): void {
  const objects = program
    .command('objects')
    .description('List and delete doubtful objects in the object store');

  setLazyAction(
    host,
    withClusterOptions(objects.command('list-doubtful'))
      .description('List objects that are kept because another history or cluster may need them')
      .argument('[topic...]', 'names in the folder of this cluster (default: all)'),
    async () => (await load()).listDoubtful,
  );
  setLazyAction(
    host,
    withClusterOptions(objects.command('delete-doubtful'))
      .description('Permanently delete doubtful objects, so that their partitions resume')
      .argument('[topic...]', 'default: the conflicts of all topics, but no objects without a topic'),
    async () => (await load()).deleteDoubtful,
  );
}
