// The frame of the benchmark commands.

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Shows `usage` if `parse` returns undefined. If it throws, shows the message and `usage`, and exits with 2. */
export async function runCommand<Options>(
  usage: string,
  parse: () => Options | undefined,
  run: (options: Options) => Promise<void>,
): Promise<void> {
  let options: Options | undefined;
  try {
    options = parse();
  } catch (error) {
    process.stderr.write(`error: ${messageOf(error)}\n\n${usage}`);
    process.exit(2);
  }
  if (options === undefined) process.stdout.write(usage);
  else await run(options);
}

/** Parses the value of an option. Throws unless it is a whole number above 0. */
export function positive(name: string, text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1)
    throw new Error(`--${name}: "${text}" is not a whole number above 0`);
  return value;
}

/** The parts of a list with commas. Throws an Error with a message for the user if one is not known. */
export function choices<T extends string>(text: string, name: string, known: readonly T[]): readonly T[] {
  return text.split(',').map((item) => {
    const found = known.find((choice) => choice === item);
    if (found === undefined) throw new Error(`--${name}: "${item}" is not one of ${known.join(', ')}`);
    return found;
  });
}
