// Rules for the names of users, clients and resources, shared by the commands for access control.

import { failure, type Failure } from '@tidemark/core';

export const MAX_NAME_LENGTH = 255;
export const MAX_PRINCIPAL_LENGTH = 1024;

// oxlint-disable-next-line no-control-regex -- they are what must not be in a name
const CONTROL = /[\u0000-\u001f\u007f]/;
export const isValidName = (name: string, longest = MAX_NAME_LENGTH): boolean =>
  name !== '' && name.length <= longest && !CONTROL.test(name);

export const tooManyEntriesFailure = (most: number): Failure =>
  failure('POLICY_VIOLATION', `The limit for the cluster is ${most}.`);
