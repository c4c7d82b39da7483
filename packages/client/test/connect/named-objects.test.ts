import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import { Provisioner } from '../../src/connect/provisioner.ts';

describe('the declarations of a client', () => {
  it('stay for queues that are in use or recent, and for no others @extended', async () => {
    setFlagsFromString('--expose-gc');
    const collectGarbage = runInNewContext('gc') as () => void;
    const provisioner = new Provisioner({ brokers: ['127.0.0.1:1'] });
    const used = provisioner.queue('used');
    const all = Array.from({ length: 3_000 }, (_, at) => new WeakRef(provisioner.queue(`queue-${at}`)));
    // A weak reference keeps its object until the end of the turn.
    await setImmediate();
    collectGarbage();
    await provisioner.close();
    expect(all.filter((each) => each.deref() !== undefined).length).to.be.within(1_000, 1_010);
    expect(provisioner.queue('queue-2999')).to.equal(all.at(-1)!.deref());
    expect(provisioner.queue('used')).to.equal(used);
  });
});
