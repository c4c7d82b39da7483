// Validates the bindings in a request.

import { failure, type Failure } from '@tidemark/core';
import { bindingTypes, checkBindings, type Binding } from '@tidemark/filter';
import type { BindingOutput } from '@tidemark/messages';

const hasKnownType = (binding: BindingOutput): binding is Binding =>
  bindingTypes.some((type) => type === binding.type);

export function requestedBindings(bindings: readonly BindingOutput[]): readonly Binding[] | Failure {
  if (bindings.every(hasKnownType)) return checkBindings(bindings) ?? bindings;
  return failure('INVALID_REQUEST', `a binding has an unknown type: use ${bindingTypes.join(', ')}`);
}
