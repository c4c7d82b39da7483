// The options and arguments that name files. Their placeholder decides what `-` means: with `<file|->` it is
// standard input or output, and otherwise it is refused. No command opens a file with the name `-`.
import type { Command } from 'commander';
import { usageFailure } from '../exit.ts';

export interface FileParameter {
  /** The long name of an option, or the name of an argument in angle brackets. */
  readonly name: string;
  readonly acceptsDash: boolean;
  /** Empty until the command line is parsed. */
  readonly values: readonly unknown[];
}

const FILE_PLACEHOLDER = /\b(file|path|folder|directory)(\|-)?[>\]]$/;

export function fileParameters(command: Command): readonly FileParameter[] {
  const options = command.options.map((option) => ({
    name: option.long!,
    usage: option.flags,
    value: command.getOptionValue(option.attributeName()) as unknown,
  }));
  const positional = command.registeredArguments.map((argument, at) => {
    const name = `<${argument.name()}>`;
    return { name, usage: name, value: command.processedArgs[at] as unknown };
  });
  return [...options, ...positional]
    .filter(({ usage }) => FILE_PLACEHOLDER.test(usage))
    .map(({ name, usage, value }) => ({
      name,
      acceptsDash: usage.includes('|-'),
      values: [value ?? []].flat(),
    }));
}

export function checkFileParameters(command: Command): void {
  for (const { name, acceptsDash, values } of fileParameters(command)) {
    if (acceptsDash || !values.includes('-')) continue;
    throw usageFailure(`${name} cannot use standard input or output (-)`, 'give a path on disk');
  }
}
