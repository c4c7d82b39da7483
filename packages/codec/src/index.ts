export * from './field-codec.ts';
export * from './owner.ts';
export * from './kafka-fields.ts';
