// Mistakes in the client library, which the production client workload must find. Mutants with `needs` only
// run if that expectation is checked: see `clients/expectations.ts`. `find` refers to the compiled files.

import { type Expectation, defaultExpectations } from '../clients/expectations.ts';
import type { Mutant } from './mutant.ts';

const mutants: readonly (Mutant & { readonly needs?: Expectation })[] = [
  {
    name: 'assignAll does not detect new partitions',
    file: 'client/dist/consumer/all-partitions-assigner.js',
    find: 'if (partitions.length <= from)',
    replace: 'if (from > 0 || partitions.length === 0)',
    expected: ['liveness'],
    clients: 'always',
  },
  {
    name: 'a group does not rebalance when partitions are added',
    file: 'client/dist/group/subscription.js',
    find: 'return this.#otherMatches() ?? this.#otherCounts();',
    replace: 'return this.#otherMatches();',
    expected: ['liveness'],
    // Only a quarter of the runs use the classic protocol, and any later rebalance hides the mistake.
    seeds: 350,
    clients: 'always',
  },
  {
    name: 'a rejected partition is not retried',
    file: 'client/dist/fetch/fetcher.js',
    find: 'if (partition.busy || partition.needsSeek)',
    replace: 'if (partition.busy || partition.needsSeek || partition.error !== undefined)',
    expected: ['liveness'],
    clients: 'always',
    needs: 'forbidden-topic-apart',
  },
  {
    name: 'the producer rejects partitions that are not in its metadata yet',
    file: 'client/dist/producer/records-awaiting-metadata.js',
    find: 'while (line.length > 0) {',
    replace: `if (partition !== TOPIC)
            onFailed(line.takeAll(), new TidemarkError('INVALID_PARTITIONS', 'planted'));
        while (line.length > 0) {`,
    expected: ['client-refused'],
    clients: 'always',
    needs: 'new-partition-by-number',
  },
  {
    name: 'committed offsets of a deleted topic apply to its successor',
    file: 'coordinators/dist/group/group-partition.js',
    // Offsets of deleted topics are removed. The remaining ones are distinguished by the topic ID.
    find: `topicDeleted(topic) {
        this.#deletedTopics.add(topic);`,
    replace: 'topicDeleted(topic) {',
    also: [
      {
        find: '(at) => this.#shard.fetchOffsets(groupId, at));',
        replace: `(at) => {
            const fetched = this.#shard.fetchOffsets(groupId, at);
            if (!fetched.ok)
                return fetched;
            const withoutId = ({ committed, ...at }) => ({ ...at, committed: committed && { ...committed, topicId: undefined } });
            return { ok: true, offsets: fetched.offsets.map(withoutId) };
        });`,
      },
    ],
    expected: ['liveness'],
    clients: 'always',
    needs: 'offsets-by-topic-id',
  },
  {
    name: 'a group does not read a recreated topic from its start',
    file: 'client/dist/group/group-partitions.js',
    find: "recreated.wanted = 'start';",
    replace: "recreated.wanted = 'end';",
    expected: ['liveness'],
    clients: 'always',
    needs: 'recreated-topic-from-start',
  },
];

export const clientMutants: readonly Mutant[] = mutants.filter(
  ({ needs }) => needs === undefined || defaultExpectations.includes(needs),
);
