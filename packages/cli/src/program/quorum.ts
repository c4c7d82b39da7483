// Declares `tidemark quorum ...`.
import { Argument, Option, type Command } from 'commander';
import {
  collectRepeatedOption,
  countArgument,
  setLazyAction,
  withClusterOptions,
  type ProgramHost,
} from './command.ts';

const load = () => import('../commands/cluster/quorum.ts');
const loadRecovery = () => import('../commands/cluster/quorum-recovery.ts');

export function declareQuorumCommands(host: ProgramHost, program: Command): void {
  const group = program.command('quorum').description('Show and change the controller quorum');

  setLazyAction(
    host,
    withClusterOptions(group.command('status'))
      .description('Show the leader, voters and observers and their lag; exit code 3 if there is no leader')
      .addHelpText(
        'after',
        `
CONTACT is the time since the leader last heard from a replica. LAG is the number of metadata log offsets it is behind.
-o wide also shows the state and the address of each replica.`,
      ),
    async () => (await load()).quorumStatus,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('add-voter'))
      .description('Add a controller to the quorum as a voter')
      .addArgument(
        new Argument('[new-voter]', 'NODE_ID:DIRECTORY_ID@HOST:PORT, the address of its PEER listener'),
      )
      .addOption(
        new Option(
          '--node <id>',
          'a controller that already runs as an observer; its directory ID and address are looked up',
        ).argParser(countArgument('--node')),
      )
      .addHelpText(
        'after',
        `
Examples:
  tidemark quorum add-voter --node 4
  tidemark quorum add-voter 4:AwAAAAAAAAAAAAAAAAAAAA@node-4:9291`,
      ),
    async () => (await load()).addVoter,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('remove-voter'))
      .description('Remove a voter from the controller quorum')
      .addArgument(new Argument('<voter>', 'NODE_ID, or NODE_ID:DIRECTORY_ID to name one specific disk')),
    async () => (await load()).removeVoter,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('transfer'))
      .description('Transfer the quorum leadership to another voter')
      .addArgument(new Argument('[voter]', 'NODE_ID (default: the voter with the longest log)')),
    async () => (await load()).transferLeadership,
  );
  declareRecovery(host, group);
}

function withNodeSettings(command: Command): Command {
  return command
    .option('-c, --config <file|->', 'properties file of the node, as for `tidemark server`')
    .option('--set <name=value>', 'a setting of the node; repeat for more', collectRepeatedOption);
}

function declareRecovery(host: ProgramHost, group: Command): void {
  setLazyAction(
    host,
    withNodeSettings(withClusterOptions(group.command('recover')))
      .description('Restart a quorum that has lost its majority for good, from the best surviving copy')
      .argument(
        '[directory...]',
        'data directories of the other surviving nodes, brokers included; only read',
      )
      .option('--dry-run', 'compare the copies and show what could be lost, but change nothing')
      .addHelpText(
        'after',
        `
Run it on one stopped controller, with that node's settings. The node becomes the only voter. Of another machine's directory,
a copy of meta.properties, metadata and __cluster_metadata-0 is enough. See docs/operations/quorum.md.

Example:
  tidemark quorum recover -c node-1.properties /mnt/node-4 /mnt/node-5`,
      ),
    async () => (await loadRecovery()).recoverQuorum,
  );
  setLazyAction(
    host,
    withNodeSettings(group.command('rejoin'))
      .description('Back up a stopped node that a recovery has excluded, and let it join the cluster again')
      .requiredOption('--backup <directory>', 'a new or empty directory for a copy of all data of the node'),
    async () => (await loadRecovery()).rejoinQuorum,
  );
}
