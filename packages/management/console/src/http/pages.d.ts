/**
 * The files of `console-ui` by name, compressed with gzip, as base64. Written by
 * tools/build/bundle-console.js.
 */
export const pages: Readonly<Record<string, string>>;
