import { expect } from 'chai';
import type { RepairStatus } from '@tidemark/controller';
import { repairReasons } from '../src/health/repair-reasons.ts';
import { configOf, imageOf, quorumOf, replica, type ImageScenario } from './quorum-scenario.ts';

const brokers = [{ id: 1 }, { id: 2 }, { id: 3, fenced: true }];

function reasons(scenario: ImageScenario, repair?: RepairStatus): readonly string[] {
  const inputs = { self: replica(1), quorum: quorumOf({ voterIds: [1] }), config: configOf() };
  return repairReasons({ ...inputs, image: imageOf(scenario), repair }).map(
    ({ what, detail }) => `${what}: ${detail}`,
  );
}

describe('the health of repairs', () => {
  it('warns while three hosts keep internal state on one, also during its copy', () => {
    const topics = { __consumer_offsets: [{ replicas: [1, 2], adding: [2], isr: [1], leader: 1 }] };
    expect(reasons({ brokers, topics }).join()).to.match(
      /^unreplicated-state: partitions of __consumer_offsets/,
    );
    expect(reasons({ brokers: brokers.slice(0, 2), topics })).to.deep.equal([]);
  });

  it('names the broker for which the move of an operator waits', () => {
    const topics = { orders: [{ replicas: [3, 1], adding: [3], removing: [1], isr: [1], leader: 1 }] };
    expect(reasons({ brokers, topics }).join()).to.match(
      /^stuck-moves: .*orders-0 keeps its replica on broker 1 and waits for broker 3$/,
    );
    const full = [{ id: 1 }, { id: 3, isFull: true }];
    expect(reasons({ brokers: full, topics }).join()).to.match(/waits for disk space on broker 3$/);
  });

  it('names the unchanged replica for which a move keeps its old copy', () => {
    const topics = { orders: [{ replicas: [2, 3, 1], adding: [2], removing: [1], isr: [1, 2], leader: 1 }] };
    expect(reasons({ brokers, topics })).to.deep.equal([
      'stuck-moves: 1 move cannot finish: orders-0 keeps its replica on broker 1 and waits for broker 3',
    ]);
  });

  it('groups stuck partitions by their obstacle', () => {
    const stuck = ['a-0', 'b-1'].map((partition) => ({ partition, obstacle: 'broker 2 is drained' }));
    expect(reasons({ brokers }, { stuck, causes: [] })).to.deep.equal([
      'stuck-repairs: 2 partitions cannot get a new replica, because broker 2 is drained: a-0, b-1',
    ]);
  });
});
