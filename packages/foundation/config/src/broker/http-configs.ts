// Settings of the HTTP API, which shares the CLIENT listeners with gRPC.

import { boolean, list, type ConfigValue } from '../descriptor.ts';

const ORIGIN = /^https?:\/\/([\w.-]+|\[[\da-f:.]+\])(:\d{1,5})?\/?$/i;

function checkOrigins(value: ConfigValue) {
  const invalid = (value as readonly string[]).find((origin) => !ORIGIN.test(origin));
  if (invalid === undefined) return undefined;
  return {
    cause: `${JSON.stringify(invalid)} is not an origin`,
    remedy:
      'Use scheme://host or scheme://host:port without a path or wildcard, for example https://shop.example.',
  };
}

export const httpSpecs = {
  'client.http.enable': boolean(false, {
    own: true,
    doc: 'If true, the CLIENT listeners also serve the HTTP API, with the same logins, ACLs and quotas as gRPC. `tidemark dev` and deploy/docker-compose.yml enable it.',
  }),
  'client.http.allowed.origins': list([], {
    check: checkOrigins,
    own: true,
    doc: 'The origins whose web pages may use the HTTP API, such as `https://shop.example`. Such a page can do all that its user can, which is everything on a cluster without ACLs. A listener without TLS and logins accepts requests only for IP addresses, `localhost`, the advertised hosts of its node and the hosts of these origins, because any web site could point its own name at a broker. So also list the URL of a load balancer.',
  }),
};
