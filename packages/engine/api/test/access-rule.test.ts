// The type check of the tests fails if one of the declarations marked as an error compiles.

import { expect } from 'chai';
import type { ErrorDetail } from '@tidemark/messages';
import {
  allOf,
  onCluster,
  onGroup,
  onGroups,
  onTopics,
  onTransactionalId,
} from '../src/access/access-rule.ts';
import { Authorization } from '../src/access/authorization.ts';
import { allowAllAuthorizer } from '../src/access/authorizer.ts';
import { ANONYMOUS_CALLER } from '../src/access/caller.ts';
import { defineRequest, forwardToController } from '../src/request.ts';

interface Request {
  groupId: string;
  groupIds: string[];
  partitions: { topic: string }[];
}

interface Response {
  error?: ErrorDetail | null;
  results?: { topic?: string; partition?: number; error?: ErrorDetail | null }[];
}

const example = { name: 'Example', cost: () => 0 };
const handle = (_context: unknown, { partitions }: Request): Response => ({ results: partitions });
const withoutErrors = (_context: unknown, _request: Request): { results?: { topic?: string }[] } => ({});
const withNumber = (_context: unknown, _request: { groupId: number }): Response => ({});
const filter = { kind: 'filter', type: 'topic', response: 'results', name: 'topic' } as const;

describe('an access rule', () => {
  it('compiles only if it fits the request and the response', () => {
    defineRequest({ ...example, handle, allow: onGroup('read') });
    defineRequest({ ...example, handle, allow: onTopics('partitions', 'read'), mutations: () => 1 });
    defineRequest({ ...example, handle, allow: filter });
    // @ts-expect-error: the cost is missing
    defineRequest({ name: 'Example', handle, allow: filter });
    // @ts-expect-error: the rule is missing
    defineRequest({ ...example, handle });
    // @ts-expect-error: the field is misspelt
    defineRequest({ ...example, handle, allow: onTopics('partition', 'read') });
    // @ts-expect-error: the field is not a list
    defineRequest({ ...example, handle, allow: onTopics('groupId', 'read') });
    // @ts-expect-error: the items name no topics
    defineRequest({ ...example, handle, allow: onTopics('groupIds', 'read') });
    // @ts-expect-error: the request has no transactional ID
    defineRequest({ ...example, handle, allow: allOf(onGroup('read'), onTransactionalId('write')) });
    // @ts-expect-error: the group ID is not a string
    defineRequest({ ...example, handle: withNumber, allow: onGroup('read') });
    // @ts-expect-error: the response has no such list
    defineRequest({ ...example, handle, allow: onGroups('groups', 'read') });
    // @ts-expect-error: a result cannot name the denied group
    defineRequest({ ...example, handle, allow: onGroups('results', 'read') });
    // @ts-expect-error: the response has no field for the error
    defineRequest({ ...example, handle: withoutErrors, allow: onGroup('read') });
    // @ts-expect-error: the results have no field for the error
    defineRequest({ ...example, handle: withoutErrors, allow: onTopics('partitions', 'read') });
    // @ts-expect-error: the list is misspelt, so nothing would be hidden
    defineRequest({ ...example, handle, allow: { ...filter, response: 'result' } });
    // @ts-expect-error: the name is not a string
    defineRequest({ ...example, handle, allow: { ...filter, name: 'partition' } });
    // @ts-expect-error: the quota of mutations rejects items, but the rule names none
    defineRequest({ ...example, handle, allow: onCluster('alter'), mutations: () => 1 });
    // @ts-expect-error: the cost reads a field that the request lacks
    defineRequest({ ...example, handle, allow: filter, cost: ({ size }: { size: number }) => size });
    // @ts-expect-error: the request has no timeout
    defineRequest({ ...example, handle, allow: filter, forwarded: forwardToController });
  });

  describe('of several parts', () => {
    const { allow } = defineRequest({
      ...example,
      handle,
      allow: allOf(onGroup('read'), onTopics('partitions', 'read')),
    });
    const authorization = new Authorization({
      authorizer: {
        ...allowAllAuthorizer,
        allows: (_caller, _operation, _type, resource) => resource !== 'secret',
      },
      caller: ANONYMOUS_CALLER,
      topicNames: ({ topic }) => [topic!],
      onDenied: () => undefined,
    });
    const respond = (groupId: string, ...topics: string[]): Response => {
      const request: Request = { groupId, groupIds: [], partitions: topics.map((topic) => ({ topic })) };
      const decision = authorization.check(allow, request);
      return 'response' in decision ? decision.response : decision.complete(handle({}, decision.request));
    };

    it('stops at the first part that denies the request', () => {
      expect(respond('secret', 'secret').error?.name).to.equal('GROUP_AUTHORIZATION_FAILED');
    });

    it('inserts the errors of denied items at their positions', () => {
      const { results = [] } = respond('payers', 'a', 'secret', 'b');
      expect(results.map(({ topic, error }) => error?.name ?? topic)).to.eql([
        'a',
        'TOPIC_AUTHORIZATION_FAILED',
        'b',
      ]);
    });
  });
});
