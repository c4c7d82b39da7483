// Builds the JSON Schemas of the OpenAPI file.

export type Schema = Readonly<Record<string, unknown>>;
export type Schemas = Readonly<Record<string, Schema>>;

export const reference = (name: string): Schema => ({ $ref: `#/components/schemas/${name}` });
export const listOf = (items: Schema): Schema => ({ type: 'array', items });
export const content = (type: string, schema: Schema) => ({ content: { [type]: { schema } } });

/** A response may gain properties in later versions, so the schema allows others. */
export const object = (description: string, required: Schemas, optional: Schemas = {}): Schema => ({
  type: 'object',
  description,
  required: Object.keys(required),
  properties: { ...required, ...optional },
});

export const errorResponse = (description: string) => ({
  description,
  ...content('application/json', reference('Error')),
});
