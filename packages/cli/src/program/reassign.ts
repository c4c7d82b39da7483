// Declares `tidemark reassign ...`.
import { Argument, type Command } from 'commander';
import { allowUnfit } from './broker.ts';
import { bytesArgument, setLazyAction, withClusterOptions, type ProgramHost } from './command.ts';

const load = () => import('../commands/partition/reassign.ts');
const FORMATS = ['table', 'wide', 'json', 'yaml'] as const;

export function declareReassignCommands(host: ProgramHost, program: Command): void {
  const group = program
    .command('reassign')
    .description("Move partitions to other brokers with Kafka's reassignment file");

  setLazyAction(
    host,
    withClusterOptions(group.command('plan'), ['json'])
      .description('Print a reassignment file that moves topics to the given brokers with the fewest moves')
      .addArgument(new Argument('<topic...>', 'names of topics'))
      .option('--to <id,...>', 'the brokers that will hold all replicas')
      .option('--current', 'print the current assignment instead, for a rollback'),
    async () => (await load()).planReassignment,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('apply'), FORMATS)
      .description('Start the moves in a file')
      .addArgument(new Argument('<file|->', '- for standard input'))
      .option(
        '--throttle <bytes>',
        'limit of bytes per second that each broker sends and receives for the moves, e.g. 50MiB',
        bytesArgument('--throttle'),
      )
      .option('--additional', 'start although other partitions are being moved')
      .addOption(allowUnfit()),
    async () => (await load()).applyReassignment,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('status'), FORMATS)
      .description('Show the progress of moves; exit code 3 while any is incomplete')
      .addArgument(new Argument('[file|-]', '- for standard input (default: all moves in progress)'))
      .option('--wait', 'wait until all moves in the cluster are complete, up to Ctrl-C'),
    async () => (await load()).reassignmentStatus,
  );
  setLazyAction(
    host,
    withClusterOptions(group.command('cancel'), FORMATS)
      .description('Cancel unfinished moves; their partitions keep the replicas that they had before')
      .addArgument(new Argument('[file|-]', 'the moves in a file; - for standard input'))
      .option('--topic <topic[:partition]>', 'the moves of a topic or of one partition')
      .option('--all', 'all moves'),
    async () => (await load()).cancelReassignment,
  );
}
