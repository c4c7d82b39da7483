export type { FilterableRecord } from './record-fields.ts';
export { parseSelector, parseTags, type ParsedFilter, type RecordFilter } from './record-filter.ts';
export { filterLimits } from './token-reader.ts';
export { bindingKey, bindingTypes, checkBindings, exceededBindingLimit, type Binding } from './binding.ts';
export { BindingMatcher } from './binding-matcher.ts';
