export * from './produce-fetch-responses.ts';
export * from './errors.ts';
export * from './generated/messages.ts';
export * from './share-responses.ts';
