// Reads the XML responses of S3. The parser expands no custom entities and converts no values.

import { parseXml, XmlElement, XmlError } from '@rgrove/parse-xml';

/** Undefined if the body is not XML, like the error page of a proxy. */
export function xmlRoot(body: Buffer): XmlElement | undefined {
  try {
    return parseXml(body.toString()).root ?? undefined;
  } catch (error) {
    if (error instanceof XmlError) return undefined;
    throw error;
  }
}

export function childrenOf(parent: XmlElement | undefined, name: string): XmlElement[] {
  return (parent?.children ?? []).filter(
    (child): child is XmlElement => child instanceof XmlElement && child.name === name,
  );
}

/** The text of the first child with this name. Empty if there is none. */
export function textAt(parent: XmlElement | undefined, name: string): string {
  return childrenOf(parent, name)[0]?.text ?? '';
}
