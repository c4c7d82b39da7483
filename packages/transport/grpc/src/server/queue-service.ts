// The definition of QueueService for servers. AddJobs may be larger than other requests, so its entries are
// counted before they are decoded.

import type { ServiceDefinition } from '@grpc/grpc-js';
import { MAX_PRODUCE_ENTRIES, TidemarkError } from '@tidemark/core';
import type { AddJobsRequestOutput } from '@tidemark/messages';
import { queueService } from '../definitions.ts';
import { AddJobsRequestField, NewJobField } from '../generated/wire-numbers.ts';
import { MessageReader } from '../protobuf-wire.ts';
import { withDecodeLimits, type DecodeLimits, type RecordMethod } from './decode-limits.ts';

/** Maximum size of an AddJobs request. It equals the default message size limit of gRPC clients. */
const MAX_REQUEST_BYTES = 4 * 1024 * 1024;
/** A request with one job cannot be divided. This is the largest job that the client library adds. */
const MAX_SINGLE_JOB_BYTES = 8 * 1024 * 1024;
const MAX_JOBS = 10_000;

export function decodeAddJobsRequest(bytes: Buffer): AddJobsRequestOutput {
  checkAddJobsRequest(bytes);
  return queueService.AddJobs.requestDeserialize(bytes);
}

function checkAddJobsRequest(bytes: Buffer): void {
  if (bytes.length > MAX_SINGLE_JOB_BYTES) {
    const text = `the request has ${bytes.length} bytes, above the limit of ${MAX_REQUEST_BYTES}, or ${MAX_SINGLE_JOB_BYTES} for a single job; send fewer or smaller jobs`;
    throw new TidemarkError('MESSAGE_TOO_LARGE', text);
  }
  let jobs = 0;
  let headers = 0;
  const request = new MessageReader(bytes);
  while (request.next()) {
    if (request.field !== AddJobsRequestField.jobs) {
      request.skip();
      continue;
    }
    jobs += 1;
    const job = request.nested();
    while (job.next()) {
      if (job.field === NewJobField.headers) headers += 1;
      job.skip();
    }
  }
  if (jobs !== 1) requireAtMost(bytes.length, 'bytes', MAX_REQUEST_BYTES);
  requireAtMost(jobs, 'jobs', MAX_JOBS);
  requireAtMost(headers, 'headers', MAX_PRODUCE_ENTRIES);
}

function requireAtMost(count: number, unit: string, max: number): void {
  if (count <= max) return;
  const text = `the request has ${count} ${unit}, above the limit of ${max}; divide its jobs among several calls`;
  throw new TidemarkError('MESSAGE_TOO_LARGE', text);
}

export function serverQueueService(entries?: DecodeLimits['entries']): ServiceDefinition {
  const AddJobs = {
    ...queueService.AddJobs,
    requestDeserialize: decodeAddJobsRequest,
    checkRequest: checkAddJobsRequest,
  } as RecordMethod;
  // Only the listener limits the size of a worker's request, so that an oversized result fails only its job.
  const contentMethods = { AddFlow: MAX_REQUEST_BYTES, ProcessJobs: Infinity };
  return withDecodeLimits(
    { ...queueService, AddJobs },
    { entries, recordMethods: ['AddJobs'], contentMethods },
  );
}
