// The error of `tidemark message` for an offset without a record.
import { expect } from 'chai';
import { noRecordError } from '@tidemark/operations';
import { toCommandFailure } from '../src/exit.ts';

describe('an offset without a record', () => {
  it('can be that of a scheduled record, which another command shows', () => {
    const { message, hint } = toCommandFailure(
      noRecordError({ topic: 'reminders', partition: 1, offset: 4 }),
    );
    expect(message).to.include('scheduled record');
    expect(hint).to.include('`tidemark schedule show reminders:1:4`');
  });
});
