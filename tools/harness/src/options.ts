// Typed command line options. A table of them defines the parser, the help and the type of the values:
// `maxSeconds` becomes `--max-seconds`.
import { Command, InvalidArgumentError, Option } from 'commander';

export interface OptionSpec<T> {
  /** Carries only the type of the value. */
  readonly type?: readonly [T];
  readonly create: (flag: string) => Option;
}

export type OptionTable = Readonly<Record<string, OptionSpec<unknown>>>;

export type OptionValues<Table extends OptionTable> = {
  readonly [Name in keyof Table]: NonNullable<Table[Name]['type']>[0];
};

/** An option with a value, which is undefined if the option is not given. */
export interface ValueOption<T> extends OptionSpec<T | undefined> {
  default(value: T): OptionSpec<T>;
  required(): OptionSpec<T>;
  /** Takes several values, separated by commas. */
  list(): ValueOption<readonly T[]>;
  /** Can be given any number of times. */
  repeatable(): OptionSpec<readonly T[]>;
}

function valueOption<T>(placeholder: string, help: string, parse: (text: string) => T): ValueOption<T> {
  const create = (flag: string): Option => new Option(`--${flag} <${placeholder}>`, help).argParser(parse);
  const append = (text: string, earlier: readonly T[]): readonly T[] => [...earlier, parse(text)];
  return {
    create,
    default: (value) => ({ create: (flag) => create(flag).default(value, String(value) || 'none') }),
    required: () => ({ create: (flag) => create(flag).makeOptionMandatory() }),
    list: () => valueOption(`${placeholder},...`, help, (text) => text.split(',').map(parse)),
    repeatable: () => ({ create: (flag) => create(flag).argParser(append).default([], 'none; repeatable') }),
  };
}

const numberOption =
  (expected: string, isValid: (value: number) => boolean) =>
  (help: string): ValueOption<number> =>
    valueOption('n', help, (text) => {
      if (text.trim() !== '' && isValid(Number(text))) return Number(text);
      throw new InvalidArgumentError(`"${text}" is not ${expected}`);
    });

export const option = {
  positive: numberOption('a positive integer', (value) => Number.isSafeInteger(value) && value > 0),
  nonNegative: numberOption('an integer of 0 or more', (value) => Number.isSafeInteger(value) && value >= 0),
  decimal: numberOption('a number of 0 or more', (value) => Number.isFinite(value) && value >= 0),
  text: (placeholder: string, help: string): ValueOption<string> => valueOption(placeholder, help, String),
  choice: <const T extends string>(choices: readonly T[], help: string): ValueOption<T> =>
    valueOption('name', `${help}: ${choices.join(', ')}`, (text) => {
      const found = choices.find((choice) => choice === text);
      if (found !== undefined) return found;
      throw new InvalidArgumentError(`"${text}" is not one of ${choices.join(', ')}`);
    }),
  /** False unless `--NAME` is given. */
  flag: (help: string): OptionSpec<boolean> => ({
    create: (flag) => new Option(`--${flag}`, help).default(false),
  }),
  /** True unless `--no-NAME` is given. */
  negatedFlag: (help: string): OptionSpec<boolean> => ({
    create: (flag) => new Option(`--no-${flag}`, help),
  }),
};

/**
 * Throws a CommanderError for invalid options, and one with exit code 0 after `--help`. `command` has the
 * header of the help.
 */
export function parseOptions<Table extends OptionTable>(
  table: Table,
  args: readonly string[],
  command = new Command(),
): OptionValues<Table> {
  for (const [name, { create }] of Object.entries(table)) {
    command.addOption(create(name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)));
  }
  command.exitOverride().configureOutput({ outputError: () => undefined });
  return command.parse(args, { from: 'user' }).opts();
}
