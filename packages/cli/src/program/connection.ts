// Declares `tidemark connection ...`.
import { Argument, type Command } from 'commander';
import { setLazyAction, withClusterOptions, type ProgramHost } from './command.ts';

const load = () => import('../commands/cluster/connection.ts');

export function declareConnectionCommands(host: ProgramHost, program: Command): void {
  const connections = program.command('connection').description('List and close the connections of clients');

  setLazyAction(
    host,
    withClusterOptions(connections.command('list').alias('ls'))
      .description('List connected clients with their software and the topics that they read and write')
      .option('--principal <principal>', 'only connections of this user, such as alice or User:alice')
      .option('--client <id>', 'only connections with this client ID')
      .option('--topic <topic>', 'only connections that have read or written this topic')
      .option('--group <group>', 'only connections of members of this group'),
    async () => (await load()).listConnections,
  );
  setLazyAction(
    host,
    withClusterOptions(connections.command('close'))
      .description('Close a connection; the client may connect again')
      .addArgument(new Argument('<id>', 'ID from `tidemark connection list`')),
    async () => (await load()).closeConnection,
  );
}
