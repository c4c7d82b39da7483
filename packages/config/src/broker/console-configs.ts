// Settings of the web console, which runs on the listener CONSOLE.

import { boolean, list } from '../descriptor.ts';

export const consoleSpecs = {
  'console.read.only': boolean(false, {
    own: true,
    doc: 'If true, the console changes nothing, whatever the permissions of its user are.',
  }),
  'console.allowed.hosts': list([], {
    own: true,
    doc: 'The names under which browsers reach the console through a proxy, as `host` or `host:port`. IP addresses, `localhost` and the advertised host of CONSOLE are always accepted. Other names are rejected, because any web site could point its own name at the console.',
  }),
};
