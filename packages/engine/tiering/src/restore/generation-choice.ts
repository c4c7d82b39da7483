// Which generation of a name is restored. A topic gets a new one when it is created again, restored, or
// tiered again.

import { failure, type Failure } from '@tidemark/core';
import { generationId } from '../format/object-keys.ts';
import type { Generation } from './bucket-scanner.ts';

/** `generations` is not empty, and has the latest first. */
export function chooseGeneration(generations: readonly Generation[]): Generation | Failure {
  // Skip generations that another generation has taken over, even if their timestamp is later. Timestamps can
  // come from the clocks of different clusters.
  const adopted = new Set(generations.flatMap(({ topic }) => topic.prefixes.slice(1)));
  const current = generations.filter(({ prefix }) => !adopted.has(prefix));
  const latest = current[0] ?? generations[0]!;
  const original = current.find(({ topic }) =>
    topic.prefixes.some((prefix) => latest.topic.borrowedPrefixes.includes(prefix)),
  );
  if (original === undefined) return latest;
  const message = `Generation ${generationId(latest.prefix)} is a restored copy that has not taken over from ${generationId(original.prefix)}, so it may be from a drill. Select one of them with --generation.`;
  return failure('INVALID_REQUEST', message);
}
