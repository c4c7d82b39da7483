// Declares commands with their shared options. The code of a command is loaded only when it runs, so that
// `tidemark --help` and `tidemark server` start quickly.
import { Command, InvalidArgumentError, Option } from 'commander';
import { clusterSettings, DEFAULT_CLUSTER, type ConnectionOptions } from '../cluster-settings.ts';
import {
  DEFAULT_BROKERS,
  type CommandContext,
  type CommandIo,
  type CommandHandler,
} from '../command-context.ts';
import { CommandFailure, toCommandFailure } from '../exit.ts';
import type { Interruption } from '../interruption.ts';
import { isOperationError } from '../operation-hints.ts';
import { parseBytes, parseCount, parseDurationMs } from '../output/quantity.ts';
import { outputFormats, type OutputFormat } from '../output/report.ts';
import { checkFileParameters } from './file-parameters.ts';

/** The process, as the program sees it. */
export interface ProgramHost {
  readonly io: CommandIo;
  readonly interruption: Interruption;
  setExitCode(code: number): void;
}

export const collectRepeatedOption = (
  value: string,
  previous: readonly string[] | undefined,
): readonly string[] => [...(previous ?? []), value];

/** Converts a parser's usage failure into a Commander error, which includes the option's name. */
function asArgument<T>(parse: (text: string) => T): (text: string) => T {
  return (text) => {
    try {
      return parse(text);
    } catch (error) {
      if (error instanceof CommandFailure) throw new InvalidArgumentError(`${error.message}.`);
      throw error;
    }
  };
}

export const countArgument = (what: string, minimum = 0): ((text: string) => number) =>
  asArgument((text) => parseCount(text, what, minimum));
export const bytesArgument = (what: string): ((text: string) => number) =>
  asArgument((text) => parseBytes(text, what));
export const durationArgument = (what: string): ((text: string) => number) =>
  asArgument((text) => parseDurationMs(text, what));

interface SharedOptions extends ConnectionOptions {
  readonly output?: OutputFormat;
  readonly progress?: boolean;
  readonly yes?: boolean;
}

const CONNECTION = 'Connection options:';

/**
 * Lists a command's own options first and the connection options last in the help, regardless of the order of
 * declaration. `declared` and `shown` are Commander's items in that order.
 */
export function orderOptionGroups<T extends Command | Option>(
  declared: readonly T[],
  shown: readonly T[],
  groupOf: (item: T) => string,
): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of [...declared, ...shown]) if (groupOf(item) !== CONNECTION) groups.set(groupOf(item), []);
  groups.set(CONNECTION, []);
  for (const item of shown) groups.get(groupOf(item))!.push(item);
  return groups;
}

/** Adds `-o`, which all commands have. */
export function withOutputOption(
  command: Command,
  formats: readonly OutputFormat[] = outputFormats,
): Command {
  return command.addOption(new Option('-o, --output <format>', 'output format').choices(formats));
}

/** Adds the options of all commands that connect to a cluster. */
export function withClusterOptions(
  command: Command,
  formats: readonly OutputFormat[] = outputFormats,
): Command {
  const connection = (flags: string, description: string): Option =>
    new Option(flags, description).helpGroup(CONNECTION);
  return withOutputOption(command, formats)
    .addOption(
      connection('--profile <name|file>', 'addresses and login of this profile (env TIDEMARK_PROFILE)'),
    )
    .addOption(
      connection(
        '--brokers <host:port,...>',
        `addresses to connect to first (env TIDEMARK_BROKERS, default ${DEFAULT_BROKERS})`,
      ),
    )
    .addOption(
      connection(
        '--timeout <duration>',
        'limit for one request, e.g. 500ms or 10s (default: 30s, or less if no broker is listening)',
      ).argParser(durationArgument('--timeout')),
    )
    .addOption(
      connection('-X, --client-config <name=value>', 'a client setting; repeat for more').argParser(
        collectRepeatedOption,
      ),
    )
    .addOption(
      connection(
        '--command-config <file|->',
        'properties file with client settings, as for Kafka’s tools (env TIDEMARK_COMMAND_CONFIG)',
      ),
    )
    .addOption(
      connection('--tls-ca <file>', 'use TLS and trust the certificate authorities in this PEM file'),
    )
    .addOption(connection('--tls-cert <file>', 'use TLS with the client certificate in this PEM file'))
    .addOption(connection('--tls-key <file>', 'private key, if it is not in the certificate file'))
    .addOption(connection('--token <jwt>', 'use TLS and log in with this token (env TIDEMARK_TOKEN)'))
    .addOption(
      connection(
        '--token-file <file|->',
        'read the token from this file, also to renew it (env TIDEMARK_TOKEN_FILE)',
      ),
    );
}

/** Adds `--namespace` to the command and to its subcommands, as far as they connect to a cluster. */
export function addNamespaceOption(host: ProgramHost, command: Command): void {
  for (const each of command.commands) addNamespaceOption(host, each);
  if (!command.options.some(({ long }) => long === '--brokers')) return;
  command.addOption(namespaceOption().default(host.io.environment['TIDEMARK_NAMESPACE']));
}

const namespaceOption = (): Option =>
  new Option('--namespace <name>', 'use names within this namespace (env TIDEMARK_NAMESPACE)').helpGroup(
    CONNECTION,
  );

const yesOption = (): Option => new Option('-y, --yes', 'answer yes if the command asks for confirmation');

/** The options that may also come before the name of a command. */
export const globalOptions = (): readonly Option[] => [
  ...withClusterOptions(new Command()).options,
  namespaceOption(),
  yesOption(),
];

/** Returns the options of the command and its parents. The command's own values take precedence. */
function allOptions(command: Command): object {
  const path: Command[] = [];
  for (let at: Command | null = command; at !== null; at = at.parent) path.unshift(at);
  return Object.assign({}, ...path.map((at) => at.opts())) as object;
}

async function makeContext(
  { io, interruption }: ProgramHost,
  command: Command,
  options: SharedOptions,
): Promise<CommandContext> {
  const { output, progress = false, yes } = options;
  const context = { io, interruption, output, progress, yes, cluster: DEFAULT_CLUSTER };
  // Only commands that connect to a cluster need its settings. The check includes the placeholder, because
  // `tidemark dev` also has `--brokers`, but as a count.
  if (!command.options.some(({ flags }) => flags.startsWith('--brokers <host'))) return context;
  const { extendTimeoutsForSlowDns } = await import('../slow-dns.ts');
  return extendTimeoutsForSlowDns({ ...context, cluster: await clusterSettings(io, options) });
}

/** Sets the command's action. `load` imports the module that implements it. */
export function setLazyAction<Options extends object>(
  host: ProgramHost,
  command: Command,
  load: () => Promise<CommandHandler<Options>>,
): Command {
  // Every command accepts -y, so that a script need not know which of them ask.
  return command.addOption(yesOption()).action(async () => {
    checkFileParameters(command);
    const options = allOptions(command) as Options & SharedOptions;
    const run = await load();
    const context = await makeContext(host, command, options);
    try {
      host.setExitCode((await run(context, command.args, options)) ?? 0);
    } catch (error) {
      // Keeps the original stack, so that `TIDEMARK_DEBUG` shows where the operation failed.
      throw isOperationError(error) ? Object.assign(toCommandFailure(error), { stack: error.stack }) : error;
    }
  });
}
