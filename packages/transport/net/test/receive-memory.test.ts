import { expect } from 'chai';
import { ReceiveMemory, type ReceiveAllocation } from '@tidemark/net';

interface Call extends ReceiveAllocation {
  readonly name: string;
}

describe('ReceiveMemory', () => {
  let ended: string[];
  const call = (name: string, address: string, connection: object): Call => ({
    name,
    address,
    connection,
    abandon: () => ended.push(name),
  });

  beforeEach(() => {
    ended = [];
  });

  it('ends the largest call on the largest connection of the address that uses the most', () => {
    const memory = new ReceiveMemory(100);
    const [first, second, third] = [{}, {}, {}];
    const large = call('large but alone', '10.0.0.1', first);
    const half = call('half', '10.0.0.2', second);
    const small = call('small', '10.0.0.2', second);
    const other = call('other', '10.0.0.2', third);
    memory.hold(large, 40);
    memory.hold(half, 20);
    memory.hold(small, 15);
    memory.hold(other, 25);
    expect([memory.usedBytes, ended]).to.deep.equal([100, []]);
    // The additional data comes from another address than the largest one, and that call is not ended.
    memory.hold(large, 45);
    expect(ended).to.deep.equal(['half']);
    expect([memory.usedBytes, memory.abandonedCount]).to.deep.equal([85, 1]);
  });

  it('ends as many calls as needed, including the one that requests memory', () => {
    const memory = new ReceiveMemory(100);
    const [one, two, three] = ['one', 'two', 'three'].map((name) => call(name, '10.0.0.1', {}));
    memory.hold(one!, 50);
    memory.hold(two!, 45);
    memory.hold(three!, 120);
    expect(ended).to.deep.equal(['three']);
    memory.hold(two!, 105);
    expect(ended).to.deep.equal(['three', 'two']);
    expect(memory.usedBytes).to.equal(50);
  });

  it('releases the memory of calls that finished or ended', () => {
    const memory = new ReceiveMemory(10);
    const [back, over] = [call('back', '10.0.0.1', {}), call('over', '10.0.0.1', {})];
    memory.hold(back, 9);
    memory.hold(back, 0);
    memory.hold(over, 10);
    memory.end(over);
    memory.end(over);
    expect([memory.usedBytes, ended]).to.deep.equal([0, []]);
  });
});
