// Share sessions (KIP-932): which epochs are accepted, and to which connection a session belongs.

import { expect } from 'chai';
import { ShareSessionCache, type ResolvedShareRequest } from '../src/server/share-session-cache.ts';

const member = { groupId: 'workers', memberId: 'a', principal: 'User:a' };
const partitionsOf = (...indexes: number[]) =>
  indexes.map((partition) => ({ topic: '', topicId: 'T', partition }));

describe('the cache of share sessions', () => {
  const fetch = (
    cache: ShareSessionCache,
    connection: object,
    epoch: number,
    { added = [] as readonly number[], forgotten = [] as readonly number[] } = {},
  ): string | readonly number[] => {
    const changes = { added: partitionsOf(...added), forgotten: partitionsOf(...forgotten) };
    const begun: ResolvedShareRequest | string = cache.fetch(connection, { ...member, epoch, ...changes });
    return typeof begun === 'string' ? begun : begun.partitions.map(({ partition }) => partition);
  };

  it('remembers the partitions of a member, and counts its requests', () => {
    const cache = new ShareSessionCache();
    expect(fetch(cache, {}, 1)).equal('SHARE_SESSION_NOT_FOUND');
    expect(fetch(cache, {}, 0, { added: [0, 1] })).deep.equal([0, 1]);
    expect(fetch(cache, {}, 1, { added: [2], forgotten: [0] })).deep.equal([1, 2]);
    expect(fetch(cache, {}, 1)).equal('INVALID_SHARE_SESSION_EPOCH');
    expect(cache.acknowledge({}, { ...member, epoch: 2 })).deep.include({ isFinal: false });
    expect(fetch(cache, {}, 3)).deep.equal([1, 2]);
    expect(fetch(cache, {}, -1)).deep.equal([]);
    expect(cache.size).equal(0);
  });

  it('ends a session with the connection that has used it last', () => {
    const cache = new ShareSessionCache();
    const [first, second] = [{}, {}];
    fetch(cache, first, 0, { added: [0] });
    // The client has reconnected before the broker noticed that the first connection is broken.
    fetch(cache, second, 0, { added: [0] });
    expect(cache.closed(first)).deep.equal([]);
    expect(fetch(cache, second, 1)).deep.equal([0]);
    expect(cache.closed(second).map(({ memberId }) => memberId)).deep.equal(['a']);
    expect(cache.size).equal(0);
  });

  it('keeps no session for a connection after it was replaced, ended or moved', () => {
    const cache = new ShareSessionCache();
    const [first, second] = [{}, {}];
    for (const epoch of [0, 0, -1, 0]) fetch(cache, first, epoch);
    fetch(cache, second, 1);
    expect([cache.closed(first).length, cache.closed(second).length]).deep.equal([0, 1]);
  });

  it('lets no other principal use a session', () => {
    const cache = new ShareSessionCache();
    fetch(cache, {}, 0, { added: [0] });
    const other = { ...member, principal: 'User:b', epoch: -1 };
    expect(cache.acknowledge({}, other)).equal('SHARE_SESSION_NOT_FOUND');
  });

  it('lets no namespace take the partitions that others need', () => {
    const cache = new ShareSessionCache(4);
    const opens = (namespace: string, ...indexes: number[]): boolean => {
      const request = { ...member, groupId: `${namespace}.workers`, namespace, epoch: 0, forgotten: [] };
      return (
        cache.fetch({}, { ...request, added: partitionsOf(...indexes) }) !== 'SHARE_SESSION_LIMIT_REACHED'
      );
    };
    expect([opens('shop', 0, 1, 2), opens('shop', 0, 1), opens('bank', 0, 1), opens('bank', 0)]).deep.equal([
      false,
      true,
      false,
      true,
    ]);
  });

  it('limits the number of sessions and of their partitions @extended', () => {
    const cache = new ShareSessionCache(10_000);
    const many = Array.from({ length: 10_001 }, (_, index) => index);
    expect(fetch(cache, {}, 0, { added: many })).equal('SHARE_SESSION_LIMIT_REACHED');
    // A session that ends or is replaced frees its partitions.
    const first = {};
    for (const each of [{}, first])
      expect(fetch(cache, each, 0, { added: many.slice(1) })).not.equal('SHARE_SESSION_LIMIT_REACHED');
    cache.closed(first);
    const connection = {};
    for (const index of many) {
      const begun = cache.fetch(connection, {
        ...member,
        memberId: `m${index}`,
        epoch: 0,
        added: [],
        forgotten: [],
      });
      if (index === 10_000) expect(begun).equal('SHARE_SESSION_LIMIT_REACHED');
    }
    expect(cache.closed(connection).length).equal(10_000);
  });
});
