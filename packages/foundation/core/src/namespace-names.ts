// Names in namespaces: `shop.orders` belongs to the namespace `shop`. The name of a namespace has neither "."
// nor "_", so prefixes cannot overlap, not even in metric names.
const MAX_LENGTH = 63;

/** Returns what is wrong with the name of a namespace, or undefined. */
export function validateNamespaceName(name: string): string | undefined {
  if (name.length <= MAX_LENGTH && /^[a-z\d][a-z\d-]*$/.test(name)) return undefined;
  return `${JSON.stringify(name.slice(0, MAX_LENGTH + 1))} is not a namespace name: use 1 to ${MAX_LENGTH} of a-z 0-9 -, and begin with a letter or digit`;
}

/**
 * The namespace to which a topic, group or transactional ID belongs if that namespace exists. Empty if the
 * name has no prefix.
 */
export const namespacePart = (name: string): string => name.slice(0, Math.max(0, name.indexOf('.')));

export const isInNamespace = (namespace: string, name: string): boolean =>
  name[namespace.length] === '.' && name.startsWith(namespace);

/**
 * Returns the cluster-wide name, which has the namespace as its prefix. An empty name means "no name" and
 * stays empty.
 */
export const qualifiedName = (namespace: string | undefined, name: string): string =>
  namespace === undefined || name === '' ? name : `${namespace}.${name}`;

/** The name within the namespace. Undefined for a name outside of it. */
export function localName(namespace: string | undefined, name: string): string | undefined {
  if (namespace === undefined || name === '') return name;
  return isInNamespace(namespace, name) ? name.slice(namespace.length + 1) : undefined;
}
