export * from './commit-markers.ts';
export * from './format/object-formats.ts';
export * from './format/object-keys.ts';
export * from './remote-log-manager.ts';
export * from './tiering-problems.ts';
export * from './tiering-settings.ts';
export type * from './restore/restore-types.ts';
export * from './restore/restore-manager.ts';
