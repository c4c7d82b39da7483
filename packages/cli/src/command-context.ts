// The context of a command: streams, settings (flag > environment > profile > default) and the interruption
// signal. Commands never use `process` directly, so that tests can provide their own streams.
import type { Readable, Writable } from 'node:stream';
import type { OffsetSpec } from '@tidemark/operations';
import { usageFailure } from './exit.ts';
import type { Interruption } from './interruption.ts';
import { assumedTimeZoneNote, parseOffsetSpec } from './offset-spec.ts';
import type { OutputFormat } from './output/report.ts';

export interface CommandIo {
  readonly stdin: Readable & { readonly isTTY?: boolean };
  /** `rows` and `columns` are the size of the terminal. */
  readonly stdout: Writable & {
    readonly isTTY?: boolean;
    readonly rows?: number;
    readonly columns?: number;
  };
  readonly stderr: Writable & { readonly isTTY?: boolean };
  readonly environment: Readonly<Record<string, string | undefined>>;
}

const orUnknown = (size: number | undefined): number | undefined => (size === 0 ? undefined : size);

/** Undefined without a terminal, and if the terminal reports a width of 0, as in some containers. */
export function terminalSize({ stdout }: Pick<CommandIo, 'stdout'>): {
  readonly height: number | undefined;
  readonly width: number | undefined;
} {
  return { height: orUnknown(stdout.rows), width: orUnknown(stdout.columns) };
}

export interface ClusterSettings {
  /** The name or path of the profile that is in use. */
  readonly profile?: string | undefined;
  /** `host:port` of one or more brokers for the first connection. */
  readonly brokers: readonly string[];
  /** `--namespace` */
  readonly namespace?: string | undefined;
  /** Timeout for one administrative request, in ms. */
  readonly timeoutMs: number;
  /**
   * True if the user has set a timeout. The command then keeps trying until it expires, even if no broker can
   * be reached.
   */
  readonly patient: boolean;
  /** What to add to short default timeouts because DNS is slow, in ms. Default: 0. */
  readonly dnsAllowanceMs?: number;
  /** `-X name=value` settings with Kafka's names. The client validates them. */
  readonly clientConfig: Readonly<Record<string, string>>;
}

export interface CommandContext {
  readonly io: CommandIo;
  readonly cluster: ClusterSettings;
  /** The format from `-o`. If undefined, the command uses its default. */
  readonly output: OutputFormat | undefined;
  /** `--progress`: show progress even if stderr is not a terminal. */
  readonly progress: boolean;
  /** `-y`: do not ask for confirmation. */
  readonly yes?: boolean | undefined;
  readonly interruption: Interruption;
}

/** Runs a command. Returns the exit code, or undefined for 0. */
export type CommandHandler<Options> = (
  context: CommandContext,
  args: readonly string[],
  options: Options,
) => Promise<number | undefined>;

export const DEFAULT_BROKERS = '127.0.0.1:9290';
export const DEFAULT_TIMEOUT_MS = 30_000;

/** Parses addresses separated by commas or whitespace. The default port is 9290. */
export function parseBrokers(text: string): readonly string[] {
  const brokers = text
    .split(/[\s,]+/)
    .filter((broker) => broker !== '')
    .map((broker) => (/:\d+$/.test(broker) ? broker : `${broker}:9290`));
  if (brokers.length === 0)
    throw usageFailure('no broker is named', 'give --brokers HOST:PORT[,HOST:PORT...]');
  return brokers;
}

/** Parses `name=value`. The value may be empty or contain more equals signs. */
export function parseKeyValue(text: string): readonly [name: string, value: string] {
  const at = text.indexOf('=');
  if (at < 1) throw usageFailure(`"${text}" is not of the form name=value`);
  return [text.slice(0, at).trim(), text.slice(at + 1)];
}

export function parseKeyValues(texts: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(texts.map(parseKeyValue));
}

/** Parses a position from an option. If the time has no time zone, prints the assumed one to stderr. */
export function parsePositionOption({ io }: Pick<CommandContext, 'io'>, text: string): OffsetSpec {
  const spec = parseOffsetSpec(text, Date.now());
  const note = assumedTimeZoneNote(text);
  if (note !== undefined) io.stderr.write(`${note}\n`);
  return spec;
}

/** Writes a chunk and waits for the reader if necessary. Returns false if the stream is closed. */
export async function writeWithBackpressure(stream: Writable, chunk: string | Uint8Array): Promise<boolean> {
  if (stream.destroyed || stream.errored !== null) return false;
  if (!stream.write(chunk)) {
    await new Promise<void>((resolve) => {
      const done = (): void => {
        stream.off('drain', done).off('close', done).off('error', done);
        resolve();
      };
      stream.on('drain', done).on('close', done).on('error', done);
    });
  }
  // oxlint-disable-next-line typescript/no-unnecessary-condition -- both can change during the await
  return !stream.destroyed && stream.errored === null;
}

/**
 * Resolves when all earlier chunks have left the process, or the stream has failed. Waiting for backpressure
 * is not enough before an exit, because a stream reports none while it buffers less than its high-water mark.
 */
export function waitUntilWritten(stream: Writable): Promise<void> {
  if (stream.destroyed || stream.errored !== null) return Promise.resolve();
  return new Promise((resolve) => void stream.write('', () => resolve()));
}
