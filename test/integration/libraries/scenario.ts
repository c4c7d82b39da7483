// A scenario checks one promise of docs/reference/libraries.md. It is written once, and runs on each library.
import { expect } from 'chai';
import type { Failure, NewItem } from '../../clients/driver-protocol.ts';
import type { Library } from '../../clients/libraries.ts';
import type { Scene } from './scene.ts';

export interface Scenario {
  /** The title of the test and of its row in the page's table. It completes "A library ...". */
  readonly promise: string;
  /** The libraries that the scenario leaves out, each with the reason that the page shows. */
  readonly except?: Readonly<Partial<Record<Library, string>>>;
  /** The promise depends on what brokers store, so the scenario also runs at `metadata.version` 4. */
  readonly atVersion4?: true;
  readonly check: (scene: Scene) => Promise<void>;
}

export interface Subject {
  readonly title: string;
  readonly scenarios: readonly Scenario[];
}

export const MIB = 1024 * 1024;
/** The broker's `message.max.bytes`. */
export const MAX_MESSAGE_BYTES = 8 * MIB;
/** The methods with which a library stores records or jobs. */
export const WRITES = /^(ProduceRecords|ProduceStream|AddJobs)$/;
/** The methods with which a library commits a transaction or a flow. */
export const COMMITS = /^(CommitTransaction|AddFlow|EndTxn)$/;
/** The time limit for a handler that gets stuck. Other handlers keep it even on a busy machine. */
export const LIMIT_MS = 4000;

export const numbers = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, at) => from + at);

export const records = (from: number, to: number): NewItem[] => numbers(from, to).map((data) => ({ data }));

export const never = (): Promise<never> => new Promise(() => undefined);

export const failureOf = (call: Promise<unknown>): Promise<Failure> =>
  call.then(
    () => expect.fail('the call has succeeded'),
    (error: unknown) => ({ ...(error as Failure), message: (error as Error).message }),
  );
