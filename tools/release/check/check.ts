// The interface between a release check and the program that runs it.

export interface CheckContext {
  /** The abbreviated hash of the commit under test. */
  readonly commit: string;
  /** The folder for files that outlast this run of the check, such as its log. */
  readonly folder: string;
  /** The environment of all commands. The check may change it. */
  readonly environment: NodeJS.ProcessEnv;
  /**
   * Runs a program in a clean clone of the commit and returns its output. Rejects unless the exit code is 0.
   * Programs that run at the same time get each other's output, too.
   */
  readonly run: (...command: readonly string[]) => Promise<string>;
  /**
   * Runs one part of a long check and persists its result, which must be JSON. If an earlier run on this
   * commit has completed the part, returns the persisted result instead. A part that rejects is not
   * persisted.
   */
  readonly part: <T>(name: string, work: () => Promise<T>) => Promise<T>;
}

export interface Check {
  /** Selects the check on the command line. */
  readonly name: string;
  /** Describes the check in the table, in Markdown. */
  readonly title: string;
  /** Map from the description of each prerequisite to a shell command that succeeds if it is met. */
  readonly needs?: Readonly<Record<string, string>>;
  /** No other check may run at the same time. */
  readonly isExclusive?: boolean;
  /** The check runs, and appears in the table, only once the operator has named it. */
  readonly isOptional?: boolean;
  /** Resolves with the key figures if the check passes, and rejects otherwise. */
  readonly run: (context: CheckContext) => Promise<string>;
}
