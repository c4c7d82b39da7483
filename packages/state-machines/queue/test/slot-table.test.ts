import { expect } from 'chai';
import { SlotTable } from '@tidemark/queue';

const id = (leaderEpoch: number, sequence: number) => ({ topicId: 't', partition: 0, leaderEpoch, sequence });

describe('the slots of a share group', () => {
  it('stay with a partition until a later request, also at the next coordinator', () => {
    const first = new SlotTable([]);
    first.request(id(1, 7), 2);
    first.grant(id(1, 7), 3);
    first.lower(id(1, 7), 1);
    const table = new SlotTable(first.stored);
    table.lower(id(1, 7), 0);
    expect([table.request(id(1, 7), 0), table.request(id(0, 9), 0), table.takenCount]).to.deep.equal([
      false,
      false,
      4,
    ]);
    expect([table.request(id(2, 1), 1), table.takenCount]).to.deep.equal([true, 1]);
    table.lower(id(1, 8), 0);
    expect(table.takenCount).to.equal(1);
    table.deleteMissing(() => false);
    expect(table.stored).to.deep.equal([]);
  });
});
