export * from './format/object-formats.ts';
export * from './format/object-keys.ts';
export * from './remote-log-manager.ts';
export * from './tiering-problems.ts';
export * from './tiering-settings.ts';
