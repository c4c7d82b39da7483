// A part of the fixtures: how a release writes it, and what every later version must find. Parts share no
// topics, groups or users, so they are written and checked concurrently.
import type { FixtureNode } from './fixture-node.ts';

export type Step = (node: FixtureNode) => Promise<void>;

export interface Content {
  readonly name: string;
  /**
   * The first release whose fixtures have this part. After that release, the data of the part never changes:
   * add another part.
   */
  readonly since: string;
  /** Whether `check` also holds on an empty node that has restored the backup in the bucket. */
  readonly isInBucket?: true;
  /** Clients that it leaves open are still open when the node stops. */
  readonly write: Step;
  /** Runs ten minutes after the fixtures were written. */
  readonly check: Step;
  /** Runs two days after they were written, on the directory as `check` has left it. */
  readonly checkLater?: Step;
}
