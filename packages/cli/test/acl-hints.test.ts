import { TidemarkError } from '@tidemark/core';
import { expect } from 'chai';
import { toCommandFailure } from '../src/exit.ts';

describe('the hint for a missing permission', () => {
  for (const [error, denied, flags] of [
    [
      'GROUP_AUTHORIZATION_FAILED',
      'alter the configuration of group q',
      '--group NAME --operation alter-configs',
    ],
    [
      'GROUP_AUTHORIZATION_FAILED',
      'describe the configuration of group q',
      '--group NAME --operation describe-configs',
    ],
    ['GROUP_AUTHORIZATION_FAILED', 'delete group q', '--group NAME --operation delete'],
    ['GROUP_AUTHORIZATION_FAILED', 'describe group q', '--group NAME --operation read'],
    ['TOPIC_AUTHORIZATION_FAILED', 'write to topic q', '--topic NAME --operation write'],
    ['CLUSTER_AUTHORIZATION_FAILED', 'alter the cluster', '--cluster --operation alter'],
  ] as const) {
    it(`has an ACL that helps a user who may not ${denied}`, () => {
      const { hint } = toCommandFailure(new TidemarkError(error, `User:ann may not ${denied}`));
      expect(hint).to.include(`${flags}\``);
    });
  }
});
