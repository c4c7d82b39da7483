// Restores of the topic `t` from the cluster `test`.

import { expect } from 'chai';
import { isFailure } from '@tidemark/core';
import type { RestoreReport, RestoreRequest } from '../src/index.ts';
import { TieredCluster, type Settings } from './tiered-cluster.ts';

const REQUEST: RestoreRequest = {
  sourceCluster: 'test',
  storedTopic: 't',
  generation: '',
  topic: 't',
  replicationFactor: 0,
  configs: {},
  takeOver: false,
  allowIncomplete: false,
  detach: false,
  validateOnly: false,
  acceptedLosses: [],
  finishUploads: false,
  allowRepeatedJobs: false,
};

export const startBeside = (source: TieredCluster, settings: Settings = {}, count = 1) =>
  TieredCluster.start(count, { 'cluster.id': 'new', ...settings }, source);
export const restoresOf = ({ nodes }: TieredCluster) => [...nodes.values()].at(-1)!.broker!.restores;
export const attempt = (cluster: TieredCluster, request: Partial<RestoreRequest>, waitMs = 60_000) =>
  cluster.clock.settle(restoresOf(cluster).restore('id', { ...REQUEST, ...request }, waitMs));

export async function restore(
  cluster: TieredCluster,
  request: Partial<RestoreRequest> = {},
): Promise<RestoreReport> {
  const outcome = await attempt(cluster, request);
  await cluster.clock.advance(500);
  return isFailure(outcome) ? expect.fail(outcome.message) : outcome!;
}

export async function errorOf(
  cluster: TieredCluster,
  request: Partial<RestoreRequest> = {},
): Promise<string> {
  const outcome = await attempt(cluster, request);
  return isFailure(outcome) ? outcome.message : expect.fail(outcome?.result);
}
