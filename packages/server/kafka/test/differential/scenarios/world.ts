// The topics, groups, transactions, ACLs, quotas and users that all sequences can read.

import { pbkdf2Sync } from 'node:crypto';
import { TIME } from '../batches.ts';
import { step } from '../generate.ts';
import type { Sequence } from '../sequence.ts';
import { GUEST_PASSWORD } from '../settings.ts';
import * as steps from './steps.ts';

const guestKey = pbkdf2Sync(
  GUEST_PASSWORD,
  Buffer.from(steps.credentialOf('').salt, 'hex'),
  4096,
  32,
  'sha256',
);

const coordinator = (keyType: number, key: string) =>
  step('FindCoordinator', 6, { keyType, coordinatorKeys: [key] }, /COORDINATOR/);

export const world: Sequence = {
  scenario: 'world',
  input: 'usual',
  phase: 'world',
  tested: 0,
  steps: [
    // Offsets 0 to 5 in three batches, and an empty partition.
    ...steps.createTopic('orders', 2),
    steps.produce('orders', { timestamps: [TIME, TIME + 20, TIME + 10] }),
    steps.produce('orders', { timestamps: [TIME + 5, TIME + 40], compression: 'gzip' }),
    steps.produce('orders', { timestamps: [TIME + 30] }),

    // Begins at offset 2, within a batch.
    ...steps.createTopic('trimmed'),
    steps.produce('trimmed', { timestamps: [TIME, TIME + 20, TIME + 10] }),
    step('DeleteRecords', 2, {
      topics: [{ name: 'trimmed', partitions: [{ partitionIndex: 0, offset: 2 }] }],
      timeoutMs: 60_000,
    }),

    ...steps.createTopic('zstd'),
    steps.produce('zstd', { compression: 'zstd' }),

    // Takes the records and markers that no sequence reads.
    ...steps.createTopic('scratch', 2),

    // A committed transaction at offset 0, an aborted one at 2 and an open one at 4.
    ...steps.createTopic('ledger'),
    coordinator(1, 'committed'),
    ...['committed', 'aborted', 'open'].flatMap((id, at) => [
      steps.initProducer(id),
      steps.produce('ledger', steps.inTransaction(`$world.producerId${at + 1}`), id),
      ...(id === 'open' ? [] : steps.endTransaction(id, `$world.producerId${at + 1}`, id === 'committed')),
    ]),
    steps.initProducer('idle'),

    coordinator(0, 'simple'),
    steps.commit('simple'),
    ...steps.stableGroup('classic', false, '$world.memberId1'),
    steps.commit('classic', 1, '$world.memberId1'),
    steps.joinGroup('joining', true),
    ...steps.shareGroup('share'),
    steps.consumerGroup('consumer'),

    step('CreateAcls', 3, {
      creations: [
        { ...steps.aclOn('orders'), principal: 'User:ann' },
        {
          ...steps.aclOn('ord'),
          principal: 'User:ann',
          resourcePatternType: 4,
          operation: 4,
          permissionType: 2,
        },
        { ...steps.aclOn('*'), principal: 'User:bob', resourceType: 3, host: '10.0.0.1' },
      ],
    }),
    step('AlterClientQuotas', 1, {
      entries: [
        steps.quotaOf({ user: 'ann' }),
        steps.quotaOf({ user: 'ann', 'client-id': null }),
        steps.quotaOf({ 'client-id': 'billing' }, 'consumer_byte_rate'),
      ],
    }),
    step('AlterUserScramCredentials', 0, {
      upsertions: [steps.credentialOf('guest', guestKey.toString('hex'))],
    }),
  ],
};
