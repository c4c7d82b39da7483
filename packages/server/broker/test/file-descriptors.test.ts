import { expect } from 'chai';
import { maxClientDescriptor, maxLogDescriptors } from '../src/process/file-descriptors.ts';

const limits = (openFiles: string): string =>
  [
    'Limit                     Soft Limit           Hard Limit           Units     ',
    'Max cpu time              unlimited            unlimited            seconds   ',
    `Max open files            ${openFiles}                 4096                 files     `,
  ].join('\n');

describe('file descriptors for the log directory', () => {
  it('are a quarter of the limit of the process', () => {
    expect(maxLogDescriptors(limits('1024'))).to.equal(256);
    expect(maxLogDescriptors('')).to.equal(undefined);
  });
});

describe('file descriptors for clients', () => {
  it('are the limit of the process without a fifth, or without 1,000', () => {
    expect(maxClientDescriptor(limits('1024'))).to.equal(819);
    expect(maxClientDescriptor(limits('20000'))).to.equal(19_000);
  });

  it('are unlimited if the process has no limit or the system does not report it', () => {
    expect(maxClientDescriptor(limits('unlimited'))).to.equal(Infinity);
    expect(maxClientDescriptor('')).to.equal(Infinity);
  });
});
