import { coordinatorPartitionFor } from '@tidemark/core';
import { expect } from 'chai';

// The hash codes match java.lang.String.
describe('the coordinator partition of a key', () => {
  it('is the same as in Kafka', () => {
    expect(coordinatorPartitionFor('hello', 50)).equals(99_162_322 % 50);
    expect(coordinatorPartitionFor('', 50)).equals(0);
    // The hash code is -1808118735.
    expect(coordinatorPartitionFor('String', 50)).equals(1_808_118_735 % 50);
  });

  it('is 0 for the one hash code whose absolute value is not an int32', () => {
    expect(coordinatorPartitionFor('polygenelubricants', 50)).equals(0);
    expect(coordinatorPartitionFor('polygenelubricants', 7)).equals(0);
  });
});
