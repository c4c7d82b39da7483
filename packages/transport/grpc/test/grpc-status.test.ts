import { Metadata, status } from '@grpc/grpc-js';
import { expect } from 'chai';
import { errorTable, TidemarkError, type ErrorName } from '@tidemark/core';
import { errorFromStatus, errorStatus } from '@tidemark/grpc';

describe('the status of a failed call', () => {
  it('brings the name of every error to the client', () => {
    const names = Object.keys(errorTable) as ErrorName[];
    const received = names.map((name) => errorFromStatus(errorStatus(new TidemarkError(name)), 'a:1').error);
    expect(received).to.deep.equal(names);
  });

  it('has the code that tells an application what to do', () => {
    const code = (name: ErrorName) => status[errorStatus(new TidemarkError(name)).code];
    expect(code('INVALID_TOPIC_EXCEPTION')).to.equal('INVALID_ARGUMENT');
    expect(code('UNKNOWN_TOPIC_OR_PARTITION')).to.equal('NOT_FOUND');
    expect(code('GROUP_AUTHORIZATION_FAILED')).to.equal('PERMISSION_DENIED');
    expect(code('NOT_ENOUGH_REPLICAS')).to.equal('UNAVAILABLE');
    expect(code('NON_EMPTY_GROUP')).to.equal('FAILED_PRECONDITION');
  });

  it('keeps the start and the end of a message that is too long for trailers', () => {
    const { details } = errorStatus(new TidemarkError('INVALID_REQUEST', `${'é'.repeat(50_000)}; use less`));
    expect(details).to.match(/^INVALID_REQUEST: é.*; use less$/);
    expect(encodeURI(details).length).to.be.below(2_500);
  });

  it('is judged by its code if its details are not those of a broker', () => {
    const metadata = new Metadata();
    metadata.set('grpc-status-details-bin', Buffer.from('no route'));
    const { error } = errorFromStatus({ code: status.UNAVAILABLE, details: '', metadata }, 'a:1');
    expect(error).to.equal('NETWORK_EXCEPTION');
  });
});
