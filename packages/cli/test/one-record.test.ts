// The error of `tidemark message` for an offset without a record.
import { expect } from 'chai';
import { noRecordAt } from '../src/commands/message/one-record.ts';

describe('an offset without a record', () => {
  it('can be that of a scheduled record, which another command shows', () => {
    const { message, hint } = noRecordAt({ topic: 'reminders', partition: 1, offset: 4 });
    expect(message).to.include('scheduled record');
    expect(hint).to.include('`tidemark schedule show reminders:1:4`');
  });
});
