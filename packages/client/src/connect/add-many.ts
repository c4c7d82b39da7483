// Implements `Queue.addMany`. The producer collects the jobs in batches, as it does for concurrent adds.
import { inspect } from 'node:util';
import { TidemarkError } from '@tidemark/core';
import { createPropertyCheck, requireKnownProperties } from '../settings/option-checks.ts';
import { addResult, type AddResult } from './add-result.ts';
import { addOptionNames } from './job-options.ts';
import type { AddOptions } from './queue-arguments.ts';
import type { SharedClients } from './shared-clients.ts';
import { TransactionBuffer, type BufferedWrite } from './transaction-buffer.ts';

/** A job for `Queue.addMany`: its data, and the options of `Queue.add`. */
export interface NewJob<T> extends Omit<AddOptions, 'transaction'> {
  readonly data: T;
}

export type AddManyOptions = Pick<AddOptions, 'transaction'>;

const addManyOptions = createPropertyCheck<AddManyOptions>({ transaction: true });
const newJobOptions = createPropertyCheck<NewJob<unknown>>(
  { ...addOptionNames, data: true, debounce: true },
  { opts: 'put the options beside data', transaction: 'pass it in the second argument' },
);

export function addMany<T>(
  clients: SharedClients,
  jobs: Iterable<NewJob<T>>,
  options: AddManyOptions,
  toWrite: (data: T, options: AddOptions) => BufferedWrite,
): Promise<AddResult[]> {
  const { transaction } = options;
  const serialize = (job: NewJob<T>) => {
    if (typeof (job as unknown) !== 'object' || !('data' in Object(job)))
      throw invalid(`a job is ${inspect(job, { depth: 0 })}; pass objects such as { data, key }`);
    requireKnownProperties('addMany', newJobOptions, job);
    return { job, write: toWrite(job.data, { ...job, transaction }) };
  };
  let serialized: ReturnType<typeof serialize>[];
  try {
    requireKnownProperties('addMany', addManyOptions, options);
    if (!(Symbol.iterator in Object(jobs)))
      throw invalid(`jobs is ${inspect(jobs, { depth: 0 })}; pass a list`);
    serialized = Array.from(jobs, serialize);
  } catch (error) {
    // An invalid job also fails the transaction, as it does in `add`.
    const fail = (): never => {
      throw error;
    };
    return clients.write('job', fail, transaction, () => []);
  }
  const added = serialized.map(({ job, write }) =>
    clients.write(
      'job',
      () => write,
      transaction,
      (receipt) => addResult(job, receipt, () => write),
    ),
  );
  const results = Promise.allSettled(added).then(() => Promise.all(added));
  // The transaction reports the error, so the application need not await the call.
  if (transaction instanceof TransactionBuffer) results.catch(() => undefined);
  return results;
}

const invalid = (text: string): TidemarkError => new TidemarkError('INVALID_REQUEST', `addMany: ${text}`);
