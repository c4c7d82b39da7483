import { expect } from 'chai';
import { resetConnection } from '../src/reset-connection.ts';

describe('resetConnection', () => {
  function callsFor(writable: boolean): string[] {
    const calls: string[] = [];
    const noting = (name: string) => () => calls.push(name) as never;
    resetConnection({ writable, resetAndDestroy: noting('reset'), destroy: noting('destroy') });
    return calls;
  }

  it('resets an open connection', () => expect(callsFor(true)).to.deep.equal(['reset']));

  it('only closes a connection that is ending', () => expect(callsFor(false)).to.deep.equal(['destroy']));
});
