// Declares `tidemark server` and `tidemark dev`.
import { Option, type Command } from 'commander';
import {
  collectRepeatedOption,
  countArgument,
  setLazyAction,
  withOutputOption,
  type ProgramHost,
} from './command.ts';

export function declareServerCommands(host: ProgramHost, program: Command): void {
  const server = withOutputOption(program.command('server'))
    .description('Run a node in the foreground; SIGTERM shuts it down cleanly')
    .option('-c, --config <file|->', 'properties file')
    .option('--print-config', 'print the effective configuration with the source of each value, and exit')
    .option(
      '--set <name=value>',
      'a setting; overrides the file and the environment; repeat for more',
      collectRepeatedOption,
    )
    // Used by `tidemark dev` for the servers it starts.
    .addOption(new Option('--end-with-parent').hideHelp())
    // Used by a server with `host.brokers` for its brokers.
    .addOption(new Option('--in-host').hideHelp())
    .addHelpText(
      'after',
      `
Every setting also has an environment variable: TIDEMARK_ plus the name in capitals, with "." as "_", "_" as "__" and "-" as "___",
e.g. TIDEMARK_LOG_DIRS. --set overrides the environment, which overrides the file. A server.properties of Kafka and
the KAFKA_ variables of its image work, too.

A broker uses one core. --set host.brokers=0 runs one broker for each core.`,
    );
  setLazyAction(host, server, async () => (await import('../commands/server/server.ts')).runServer);

  const dev = withOutputOption(program.command('dev'), ['table', 'json'])
    .description('Run a server or a cluster with default settings on this machine, for development')
    .option('--brokers <count>', 'number of servers; each is a separate process', '1')
    .option(
      '-d, --dir <folder>',
      'keep the data in this folder (default: a temporary folder that is removed at the end)',
    )
    .option(
      '-p, --port <number>',
      'port for clients, plus ten for each further server; the next three are for peers, metrics and the console; 0 for any free ports',
      countArgument('--port'),
      9290,
    )
    .option(
      '--kafka-port <number>',
      'port for Kafka clients, plus ten for each further server (default: 9092, or a free port if it is in use)',
      countArgument('--kafka-port'),
    )
    .option(
      '--allow-origin <origin>',
      'let the web pages of this origin use the HTTP API, such as http://localhost:5173; repeat for more',
      collectRepeatedOption,
    );
  setLazyAction(host, dev, async () => (await import('../commands/server/dev.ts')).runDev);
}
