import { expect } from 'chai';
import { ConsumerScenario, groupId } from './consumer/consumer-scenario.ts';
import { topicIdOf } from './consumer/topics.ts';

const producer = { producerId: 7, producerEpoch: 0 };

class SeekScenario extends ConsumerScenario {
  #joins = 0;

  /** Returns the fields with which the member commits. */
  join(protocol: string): object {
    if (protocol === 'consumer')
      return { memberId: 'a', generation: parseInt(this.responseText(this.beat('a', 0))) };
    const memberId = `a${this.#joins++}`;
    const joined = this.send({
      type: 'join',
      memberId: '',
      newMemberId: memberId,
      instanceId: 'i',
      clientId: 'c',
      clientHost: 'h',
      sessionTimeoutMs: 30_000,
      rebalanceTimeoutMs: 30_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: new Uint8Array() }],
    });
    const { generation } = this.respond(joined) as { readonly generation: number };
    const member = { memberId, generation, instanceId: 'i' };
    this.send({ type: 'sync', ...member, assignments: new Map() });
    return member;
  }

  commit(offset: number, fields: object, skipFrom?: number): string {
    const offsets = [
      {
        topic: 'orders',
        topicId: topicIdOf('orders'),
        partition: 0,
        offset,
        skipFrom,
        leaderEpoch: -1,
        metadata: '',
      },
    ];
    const response = this.respond(
      this.send({ type: 'commitOffsets', memberId: '', generation: -1, offsets, ...fields }),
    )!;
    const outcome = 'partitions' in response ? response.partitions[0]!.outcome : response;
    return outcome.ok ? 'ok' : `${outcome.error}: ${outcome.message}`;
  }

  seek(offset: number, skipFrom?: number): string {
    return this.commit(offset, { isSeek: true }, skipFrom);
  }

  commitTransaction(): void {
    this.send({
      type: 'endTransaction',
      groupId: '',
      ...producer,
      commit: true,
      raisesEpoch: false,
      maxBytes: 10_000,
    });
  }

  get offset(): number | undefined {
    const fetched = this.coordinator.shard.fetchOffsets(groupId, undefined);
    return fetched.ok ? fetched.offsets[0]?.committed?.offset : undefined;
  }
}

for (const protocol of ['classic', 'consumer']) {
  describe(`moving a running group with the ${protocol} protocol`, () => {
    let group: SeekScenario;
    let member: object;
    beforeEach(() => {
      group = new SeekScenario(
        { orders: { partitions: 1 }, mails: { partitions: 1 } },
        { initialRebalanceDelayMs: 0 },
      );
      member = group.join(protocol);
      expect(group.commit(10, member)).to.equal('ok');
    });

    it('rejects earlier commits, also after a failover and after the member has joined again', () => {
      expect(group.seek(3)).to.equal('ok');
      for (const step of [() => undefined, () => group.failOver(), () => group.join(protocol)]) {
        step();
        expect(group.commit(11, { ...member, generation: -1 })).not.to.equal('ok');
        expect(group.commit(11, member)).not.to.equal('ok');
        expect(group.commit(11, { ...member, producer })).not.to.equal('ok');
      }
      expect(group.offset).to.equal(3);
    });

    it('accepts the commits of admin clients and of members that have joined again', () => {
      group.seek(3);
      expect(group.commit(4, {})).to.equal('ok');
      expect(group.commit(11, { ...member, generation: -1 })).not.to.equal('ok');
      expect(group.commit(5, group.join(protocol))).to.equal('ok');
    });

    it('stores the fencing with a retry after a failed write', () => {
      group.coordinator.nextFailure = 'COORDINATOR_NOT_AVAILABLE';
      expect(group.seek(3)).not.to.equal('ok');
      expect(group.seek(3)).to.equal('ok');
      group.failOver();
      expect(group.commit(11, member)).to.match(/^UNKNOWN_MEMBER_ID/);
    });

    it('is not undone by a transaction that already has its offsets', () => {
      group.commit(20, { ...member, producer });
      group.seek(3);
      group.commitTransaction();
      expect(group.offset).to.equal(3);
    });

    it('keeps the offset of a transaction that has passed a skipped record', () => {
      group.commit(20, { ...member, producer });
      group.seek(11, 10);
      expect(group.offset).to.equal(11);
      group.commitTransaction();
      expect(group.offset).to.equal(20);
    });

    it('neither skips other records nor goes back, and then fences no member', () => {
      expect(group.seek(13, 12)).to.include('would also skip records before 12');
      expect(group.seek(6, 5)).to.equal('ok');
      expect(group.offset).to.equal(10);
      expect(group.commit(11, member)).to.equal('ok');
    });

    it('names the members if transactions commit without a member ID', () => {
      group.commit(11, { producer });
      expect(group.seek(3)).to.match(/^NON_EMPTY_GROUP.*first: c \(h\)/);
    });

    if (protocol === 'classic') return;
    it('does not fence the owners of other partitions', () => {
      const epoch = parseInt(group.responseText(group.beat('b', 0, { topics: ['mails'] })));
      group.seek(3);
      expect(group.responseText(group.beat('b', epoch))).to.include('mails-0');
    });
  });
}
