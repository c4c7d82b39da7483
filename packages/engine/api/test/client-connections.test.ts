import { expect } from 'chai';
import type { AccessImage } from '@tidemark/controller';
import type { BrokerId, Clock } from '@tidemark/core';
import { ClientConnections } from '../src/connections/client-connections.ts';
import type { ApiCall } from '../src/request.ts';
import { listConnections } from '../src/requests/admin/list-connections.ts';

const ENDPOINT = {
  protocol: 'grpc',
  listenerName: 'CLIENT',
  host: '::1',
  port: 1,
  destroy: () => undefined,
} as const;
const startedAt = (timeMs: number) => new ClientConnections(1 as BrokerId, { wallMs: () => timeMs } as Clock);

describe('the connections of a node', () => {
  it('counts a connection for its latest principal until it closes', () => {
    const connections = startedAt(0);
    const counts = () => ['a', 'b'].map((principal) => connections.countOf(principal));
    const connection = connections.add(ENDPOINT);
    connections.identify(connection, { principal: 'a', clientId: '' });
    connections.identify(connection, { principal: 'b', clientId: '' });
    expect(counts()).to.deep.equal([0, 1]);
    connections.close(connection);
    connections.remove(connection);
    connections.identify(connection, { principal: 'a', clientId: '' });
    expect(counts()).to.deep.equal([0, 0]);
  });

  it('counts a connection once for the users of a namespace that share it', () => {
    const access = {
      namespaces: new Map([['shop', { limits: { maxConnections: 1 } }]]),
      namespaceUsers: new Map(['a', 'b'].map((principal) => [principal, { namespace: 'shop' }])),
    } as unknown as AccessImage;
    const connections = new ClientConnections(1 as BrokerId, { wallMs: () => 0 } as Clock, () => access);
    const [shared, other] = [connections.add(ENDPOINT), connections.add(ENDPOINT)];
    connections.identify(shared, { principal: 'a', clientId: '' });
    expect(connections.identify(shared, { principal: 'b', clientId: '' })).to.equal(undefined);
    expect(connections.identify(other, { principal: 'a', clientId: '' })).to.include({
      error: 'THROTTLING_QUOTA_EXCEEDED',
    });
  });

  it('does not reuse IDs after a restart', () => {
    expect(startedAt(1).add(ENDPOINT).id).not.to.equal(startedAt(2).add(ENDPOINT).id);
  });

  it('limits the topics and groups of a connection, but counts all bytes', () => {
    const connection = startedAt(0).add(ENDPOINT);
    for (let at = 0; at < 100; at++) {
      connection.addWritten(`topic-${at}`, 1);
      connection.addGroup(`group-${at}`);
    }
    expect([connection.topics.size, connection.groupIds.size]).to.deep.equal([33, 8]);
    expect(connection.topics.get('')).to.include({ writtenBytes: 68 });
  });

  it('lists each connection once, also if others close between two pages', async () => {
    const connections = startedAt(0);
    const all = Array.from({ length: 300 }, () => connections.add(ENDPOINT));
    const page = (cursor = 0) => listConnections.handle({ connections }, { cursor }, {} as ApiCall);
    const first = await page();
    connections.remove(all[0]!);
    const second = await page(Number(first.nextCursor));
    expect([...first.connections!, ...second.connections!].map(({ id }) => id)).to.deep.equal(
      all.map(({ id }) => id),
    );
    expect(second.nextCursor).to.equal(0);
  });
});
