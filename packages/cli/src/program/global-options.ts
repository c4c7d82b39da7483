// Accepts the connection options, `-o` and `-y` before the name of a command. They are moved behind the name
// instead of being declared on the program, so that each command still decides which of them it has, and what
// they mean: `tidemark dev --brokers 3` takes a count.
import type { Command } from 'commander';
import { globalOptions } from './command.ts';

/**
 * Moves global options from before the command's name to directly after it. `args` are the arguments after
 * `tidemark`. Options that already followed the name come later in the result, so they take precedence.
 */
export function moveGlobalOptions(program: Command, args: readonly string[]): string[] {
  const options = globalOptions();
  const names: string[] = [];
  const moved: string[] = [];
  const rest = [...args];
  let command = program;
  while (command.commands.length > 0 && rest.length > 0) {
    const word = rest[0]!;
    const flag = word.startsWith('--') ? word.split('=')[0] : word.slice(0, 2);
    const option = options.find(({ long, short }) => flag === long || flag === short);
    if (option !== undefined) {
      moved.push(...rest.splice(0, option.required && word === flag ? 2 : 1));
      continue;
    }
    const next = command.commands.find((child) => child.name() === word || child.aliases().includes(word));
    if (next === undefined) break;
    names.push(rest.shift()!);
    command = next;
  }
  // A group of commands has no use for the options. It shows its help, or reports the unknown command.
  const isGroup = command.commands.length > 0 && !command.options.some(({ long }) => long === '--output');
  return [...names, ...(isGroup ? [] : moved), ...rest];
}
