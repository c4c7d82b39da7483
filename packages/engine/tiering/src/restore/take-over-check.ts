// Decides whether a restored topic may take over the objects of its source, which allows it to delete them.
//
// Contract: a take-over that can destroy records is refused. The error names these records and gives an ID
// for exactly this loss, which the operator must send back to proceed. Rejects with ObjectStoreError or
// TidemarkError.

import { checkNotOwned, type RestoreSource } from '@tidemark/controller';
import { encodeUtf8, TidemarkError } from '@tidemark/core';
import { crc32cOfParts } from '@tidemark/record';
import { findRival, listMarkers, takeOverCommits } from '../commit-markers.ts';
import { generationId, isClusterFolder } from '../format/object-keys.ts';
import { listFolderNames } from '../store-listing.ts';
import type { RestoreContext } from './restore-context.ts';
import type { RestoreRequest } from './restore-types.ts';
import { unusedOffsetsText, type UnusedRecords } from './unused-records.ts';

/** `isNew` says that the same request creates the topic. Resolves with warnings. */
export async function checkTakeOver(
  { scanner, metadata }: RestoreContext,
  request: RestoreRequest,
  { prefixes, borrowedPrefixes, fingerprint }: RestoreSource,
  unused: readonly UnusedRecords[],
  isNew: boolean,
): Promise<readonly string[]> {
  const prefix = prefixes[0]!;
  const namesakes: string[] = [];
  for (const cluster of (await listFolderNames(scanner.store, '')).filter(isClusterFolder))
    namesakes.push(...(await scanner.prefixes(cluster, request.storedTopic)));
  const generations = await scanner.generations(namesakes);
  const owner = generations.find(({ topic }) => topic.prefixes.includes(prefix, 1));
  if (owner !== undefined) {
    const message = `${owner.prefix} has already taken over ${prefix}. Restore the topic from cluster ${owner.topic.clusterId} instead, with --as if this cluster has the name.`;
    throw new TidemarkError('POLICY_VIOLATION', message);
  }

  // A changed fingerprint shows that the source has written manifests since the restore. A source that is
  // running but idle cannot be detected, but it finds the take-over markers when it becomes active.
  const current = generations.find((each) => each.prefix === prefix)?.fingerprint ?? 0;
  const [unlisted, expired] = [unusedOffsetsText(unused, 'unlisted'), unusedOffsetsText(unused, 'expired')];
  const losses: string[] = [];
  if (current !== fingerprint)
    losses.push(
      `${prefix} has changed since the restore began, so the source may still be running. It would lose its objects.`,
    );
  const owners = takeOverCommits({ prefix, adoptedPrefixes: prefixes.slice(1) });
  const adopter = findRival(await listMarkers(scanner.store, prefix, 0), owners)?.commitId;
  if (adopter !== undefined)
    losses.push(
      `A topic with the generation ${adopter} has already taken over ${prefix}, and may still need its objects.`,
    );
  // Find topics of other clusters that were restored from the same objects. Topics of this cluster are
  // skipped, because the controller protects them.
  const borrowers = generations
    .filter(({ topic }) => topic.borrowedPrefixes.some((each) => prefixes.includes(each)))
    .map((each) => each.prefix)
    .filter((each) => !prefixes.includes(each) && checkNotOwned(metadata.image, [each]) === undefined)
    .sort();
  for (const borrower of borrowers)
    losses.push(
      `The topic in ${borrower} was also restored from these objects. It loses its restored records when ${request.topic} deletes them.`,
    );
  if (unlisted !== '')
    losses.push(`These offsets are in objects that ${request.topic} does not use: ${unlisted}.`);
  if (expired !== '')
    losses.push(`These offsets are deleted from ${request.topic}, or expire at once: ${expired}.`);

  // Retention moves on while the operator reads the rejection, so the ID does not depend on the expired
  // offsets.
  const checksums = unused.filter((each) => each.unlisted.length > 0).map(({ checksum }) => checksum);
  const facts = encodeUtf8(
    [prefix, request.topic, current, adopter, ...borrowers, expired !== '', ...checksums].join(),
  );
  const id = crc32cOfParts([facts]).toString(16).padStart(8, '0');
  if (losses.length > 0 && !request.acceptedLosses.includes(id)) {
    const lines = [
      'A take-over can lose records permanently, so nothing was changed.',
      ...losses,
      ...(unused.length > 0 ? [savingAdvice(request, prefix, isNew)] : []),
      `A restored topic also works without a take-over. To take over anyway, which keeps all that ${request.topic} has, add --accept-loss=${id}.`,
    ];
    throw new TidemarkError('POLICY_VIOLATION', lines.join('\n'));
  }
  const warnings = losses.map((loss) => `Accepted loss: ${loss}`);
  if (borrowedPrefixes.length > 0)
    warnings.push(
      `The source did not own ${borrowedPrefixes.join(', ')}, so this cluster reads the objects there but never deletes them.`,
    );
  return warnings;
}

function savingAdvice(
  { sourceCluster, storedTopic }: RestoreRequest,
  prefix: string,
  isNew: boolean,
): string {
  const options = '--finish-uploads -c retention.ms=-1 -c retention.bytes=-1';
  if (isNew) return `To keep these records, stop the source, and add "${options}".`;
  const restore = `tidemark restore ${storedTopic} --from-cluster=${sourceCluster} --generation=${generationId(prefix)} --as NAME ${options}`;
  return `To save these records, stop the source, and run "${restore}". Keep that topic, or copy from it with "tidemark topic copy".`;
}
