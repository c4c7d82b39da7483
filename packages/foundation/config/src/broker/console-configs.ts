// Settings of the web console, which runs on the listener CONSOLE.

import { boolean, list, password, string, type ConfigValue } from '../descriptor.ts';

function checkHosts(value: ConfigValue) {
  const invalid = (value as readonly string[]).find(
    (host) => !/^([\w.-]+|\[[\da-f:.]+\])(:\d{1,5})?$/i.test(host),
  );
  if (invalid === undefined) return undefined;
  return {
    cause: `${JSON.stringify(invalid)} is not a host`,
    remedy: 'Use host or host:port without a scheme, path or wildcard, for example ops.example.com.',
  };
}

export const consoleSpecs = {
  'console.read.only': boolean(false, {
    own: true,
    doc: 'If true, the console changes nothing, whatever the permissions of its user are.',
  }),
  'console.allowed.hosts': list([], {
    check: checkHosts,
    own: true,
    doc: 'The names under which browsers reach the console through a proxy, as `host` or `host:port`. IP addresses, `localhost` and the advertised host of CONSOLE are always accepted. Other names are rejected, because any web site could point its own name at the console.',
  }),
  'console.schema.registry.url': string('', {
    own: true,
    check: (value) =>
      value === '' || /^https?:\/\/[^\s@?#]+$/.test(value as string)
        ? undefined
        : {
            cause: 'is not an HTTP or HTTPS URL without credentials',
            remedy:
              'Use a URL such as https://registry:8081, and console.schema.registry.username for a login.',
          },
    doc: "The URL of a schema registry with Confluent's API, with which the console decodes Avro and Protobuf. A user who can write and read a topic can learn the field names of any schema in it.",
  }),
  'console.schema.registry.username': string('', {
    own: true,
    doc: 'The user name or API key for basic authentication at the schema registry.',
  }),
  'console.schema.registry.password': password('', {
    own: true,
    doc: 'The password or API secret for the schema registry.',
  }),
};
