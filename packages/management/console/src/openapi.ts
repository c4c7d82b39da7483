// Describes the API as an OpenAPI 3.1 document, from the schemas of its endpoints.

import { VERSION } from '@tidemark/core';
import * as z from 'zod';
import { methodOf, type Endpoint } from './endpoint.ts';
import { errorSchema } from './errors.ts';
import { credentialsSchema, sessionSchema } from './session-schemas.ts';

function json(schema: z.ZodType, io: 'input' | 'output') {
  const described = z.toJSONSchema(schema, { io });
  delete described.$schema;
  return { 'application/json': { schema: described } };
}

const requestBody = (schema: z.ZodType) => ({ required: true, content: json(schema, 'input') });

const responses = (content: object) => ({
  200: { description: 'Success', content },
  default: { $ref: '#/components/responses/Error' },
});

function parameters(input: z.ZodObject) {
  const { properties = {}, required = [] } = z.toJSONSchema(input, { io: 'input' });
  return Object.entries(properties).map(([name, schema]) => ({
    name,
    in: 'query',
    required: required.includes(name),
    schema,
  }));
}

function operation(path: string, endpoint: Endpoint) {
  const { summary, input } = endpoint;
  return {
    operationId: path.replaceAll(/\W(\w)/g, (_match, letter: string) => letter.toUpperCase()),
    summary,
    ...(endpoint.kind === 'action' ? { requestBody: requestBody(input) } : { parameters: parameters(input) }),
    responses: responses(
      endpoint.kind === 'download' ? { 'application/octet-stream': {} } : json(endpoint.output, 'output'),
    ),
  };
}

export function openApiDocument(endpoints: ReadonlyMap<string, Endpoint>, cookieName: string): object {
  const session = { security: [], responses: responses(json(sessionSchema, 'output')) };
  const paths = [...endpoints].map(
    ([path, each]) => [`/${path}`, { [methodOf(each).toLowerCase()]: operation(path, each) }] as const,
  );
  return {
    openapi: '3.1.0',
    info: { title: 'Tidemark console', version: VERSION },
    servers: [{ url: '.' }],
    security: [{ session: [] }],
    paths: {
      '/session': {
        get: { ...session, operationId: 'session', summary: 'Describes the current user.' },
        post: {
          ...session,
          operationId: 'login',
          summary: 'Logs in, and sets the session cookie.',
          requestBody: requestBody(credentialsSchema),
        },
        delete: { ...session, operationId: 'logout', summary: 'Ends the session.' },
      },
      ...Object.fromEntries(paths),
    },
    components: {
      securitySchemes: { session: { type: 'apiKey', in: 'cookie', name: cookieName } },
      responses: {
        Error: { description: 'Failure', content: json(z.object({ error: errorSchema }), 'output') },
      },
    },
  };
}
