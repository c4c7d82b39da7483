/**
 * Adds the numbers of partitions that a request creates or deletes, for the quota controller_mutation_rate.
 * Negative ones are invalid.
 */
export const countPartitionMutations = (partitions: readonly number[]): number =>
  partitions.reduce((total, each) => total + Math.max(0, each), 0);
