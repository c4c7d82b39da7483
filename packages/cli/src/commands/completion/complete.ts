// Computes shell completions: subcommands, options, option values, topic names and node ids. The last word is
// the one being typed and may be empty. Prints one candidate per line, with its description after a tab.
import type { Admin } from '@tidemark/client/admin';
import type { Command, Option } from 'commander';
import { clusterSettings } from '../../cluster-settings.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import type { ExitCode } from '../../exit.ts';
import { ProfileStore } from '../../profiles/profile-store.ts';
import { globalOptions } from '../../program/command.ts';

interface Candidate {
  readonly word: string;
  readonly about?: string;
}

/** The state after the words before the one being typed. */
interface Position {
  readonly command: Command;
  /** The option whose value is being typed. */
  readonly option: Option | undefined;
  /** Number of complete positional arguments. */
  readonly given: number;
  /** The values of the options so far, by their long names. */
  readonly values: ReadonlyMap<string | undefined, string>;
}

/** The global options are also accepted before the name of a command. */
function optionsAt(command: Command): readonly Option[] {
  if (command.commands.length === 0) return command.options;
  const others = globalOptions().filter(({ long }) => !command.options.some((own) => own.long === long));
  return [...command.options, ...others];
}

function findOption(command: Command, word: string): Option | undefined {
  const name = word.split('=')[0];
  return optionsAt(command).find((option) => option.long === name || option.short === name);
}

function locate(program: Command, words: readonly string[]): Position {
  let command = program;
  let option: Option | undefined;
  let given = 0;
  const values = new Map<string | undefined, string>();
  for (const word of words) {
    if (option !== undefined) {
      values.set(option.long, word);
      option = undefined;
    } else if (word.startsWith('-')) {
      const found = findOption(command, word);
      if (word.includes('=')) values.set(found?.long, word.slice(word.indexOf('=') + 1));
      if (found?.required === true && !word.includes('=')) option = found;
    } else {
      const next = command.commands.find((child) => child.name() === word || child.aliases().includes(word));
      if (next === undefined) given++;
      else command = next;
    }
  }
  return { command, option, given, values };
}

function visible(commands: readonly Command[]): readonly Candidate[] {
  return commands
    .filter((child) => !child.name().startsWith('__'))
    .map((child) => ({ word: child.name(), about: child.description() }));
}

function optionsOf(command: Command): readonly Candidate[] {
  return [
    ...optionsAt(command)
      .filter((option) => !option.hidden && option.long != null)
      .map((option) => ({ word: option.long!, about: option.description })),
    { word: '--help', about: 'explain a command' },
  ];
}

const LOOKUP_TIMEOUT_MS = 1_000;

/** Returns names from the cluster. */
async function named(
  context: CommandContext,
  { command, values }: Position,
  check: (admin: Admin) => Promise<readonly Candidate[]>,
): Promise<readonly Candidate[]> {
  const { withAdmin } = await import('../../cluster-access.ts');
  try {
    const settings = await clusterSettings(context.io, {
      profile: values.get('--profile'),
      brokers: values.get('--brokers'),
      namespace: values.get('--namespace') ?? (command.getOptionValue('namespace') as string | undefined),
    });
    return await withAdmin({ ...settings, timeoutMs: LOOKUP_TIMEOUT_MS }, check);
  } catch {
    // Completion shows nothing on errors. `tidemark topic list` shows the cause.
    return [];
  }
}

async function topicNames(admin: Admin): Promise<readonly Candidate[]> {
  return (await admin.topics.list()).map(({ name }) => ({ word: name }));
}

async function namespaceNames(admin: Admin): Promise<readonly Candidate[]> {
  return (await admin.namespaces.list()).map(({ name }) => ({ word: name }));
}

async function groupIds(admin: Admin): Promise<readonly Candidate[]> {
  return (await admin.groups.list()).groups.map(({ groupId, state }) => ({ word: groupId, about: state }));
}

async function queueNames(admin: Admin): Promise<readonly Candidate[]> {
  return (await admin.queues.list({ allowStale: true })).map(({ name }) => ({ word: name }));
}

const replicaIds =
  (kind: 'voters' | 'observers') =>
  async (admin: Admin): Promise<readonly Candidate[]> => {
    const quorum = await admin.cluster.describeQuorum();
    const about = ({ nodeId }: { nodeId: number }): string => (nodeId === quorum.leaderId ? 'leader' : '');
    return quorum[kind].map((each) => ({ word: String(each.nodeId), about: about(each) }));
  };

/** Lookups by name of the argument or option. */
const lookups: Readonly<Record<string, (admin: Admin) => Promise<readonly Candidate[]>>> = {
  topic: topicNames,
  '--topic': topicNames,
  '--produce': topicNames,
  '--consume': topicNames,
  queue: queueNames,
  '--add-jobs': queueNames,
  '--add-flows': queueNames,
  '--work': queueNames,
  group: groupIds,
  '--group': groupIds,
  '--to-group': groupIds,
  namespace: namespaceNames,
  '--namespace': namespaceNames,
  voter: replicaIds('voters'),
  '--node': replicaIds('observers'),
};

async function candidates(
  context: CommandContext,
  program: Command,
  words: readonly string[],
): Promise<readonly Candidate[]> {
  const current = words.at(-1) ?? '';
  const position = locate(program, words.slice(0, -1));
  const { command, option } = position;
  const profiles = () => new ProfileStore(context.io.environment).names().map((word) => ({ word }));
  if (option?.long === '--profile') return profiles();
  if (option !== undefined) {
    const check = lookups[option.long ?? ''];
    if (check !== undefined) return named(context, position, check);
    return (option.argChoices ?? []).map((word) => ({ word }));
  }
  if (current.startsWith('-')) return optionsOf(command);
  if (command.commands.length > 0) return visible(command.commands);
  const declared = command.registeredArguments;
  const argument =
    declared[position.given] ?? (declared.at(-1)?.variadic === true ? declared.at(-1) : undefined);
  if (argument === undefined) return [];
  if (argument.name() === 'profile') return profiles();
  const check = lookups[argument.name()];
  if (check !== undefined) return named(context, position, check);
  return (argument.argChoices ?? []).map((word) => ({ word }));
}

export async function completeCommandLine(
  context: CommandContext,
  words: readonly string[],
  program: Command,
): Promise<ExitCode | undefined> {
  const typed = words.at(-1) ?? '';
  const found = (await candidates(context, program, words)).filter(({ word }) => word.startsWith(typed));
  await writeWithBackpressure(
    context.io.stdout,
    found
      .map(({ word, about }) => `${about === undefined || about === '' ? word : `${word}\t${about}`}\n`)
      .join(''),
  );
  return undefined;
}
