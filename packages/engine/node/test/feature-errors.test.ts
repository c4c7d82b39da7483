// Which errors of features are logged.

import { expect } from 'chai';
import type { MetadataImage } from '@tidemark/controller';
import { failure } from '@tidemark/core';
import { featureErrorLogger } from '../src/features/feature-errors.ts';

type Restore = MetadataImage['clusterRestore'];
const restore = (isRunning: boolean): Restore => ({ prefix: 'cluster/backup', isRunning });
const LOADING = failure('COORDINATOR_LOAD_IN_PROGRESS');

function loggedLevels(cause: unknown, clusterRestore: Restore): string[] {
  const levels: string[] = [];
  const log = { warn: () => void levels.push('warn'), error: () => void levels.push('error') };
  featureErrorLogger(log, () => ({ clusterRestore }))(cause, 'storing scheduled records');
  return levels;
}

describe('the log of errors in features', () => {
  it('leaves out work that waits for a coordinator during a restore', () => {
    expect(loggedLevels(LOADING, restore(true))).to.deep.equal([]);
  });

  it('has other errors during a restore', () => {
    expect(loggedLevels(failure('KAFKA_STORAGE_ERROR'), restore(true))).to.deep.equal(['error']);
    expect(loggedLevels(new Error('a bug'), restore(true))).to.deep.equal(['error']);
  });

  it('warns about a coordinator that loads at another time', () => {
    expect(loggedLevels(LOADING, undefined)).to.deep.equal(['warn']);
    expect(loggedLevels(LOADING, restore(false))).to.deep.equal(['warn']);
  });
});
