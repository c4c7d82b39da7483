// Merges the Prometheus pages of a host's brokers. The text format requires that the samples of a family
// follow one header.

/** Adds the label `node_id` to each sample that does not have it. */
export function mergeMetrics(pages: ReadonlyMap<number, string>): string {
  const families = new Map<string, { readonly header: Set<string>; readonly samples: string[] }>();
  for (const [nodeId, page] of pages) {
    let name = '';
    for (const line of page.split('\n')) {
      const named = /^# (?:HELP|TYPE) (\S+)/.exec(line)?.[1];
      if (named === undefined && (line === '' || line.startsWith('#'))) continue;
      name = named ?? name;
      const family = families.get(name) ?? { header: new Set(), samples: [] };
      families.set(name, family);
      if (named === undefined) family.samples.push(labeled(line, nodeId));
      else family.header.add(line);
    }
  }
  return [...families.values()]
    .map(({ header, samples }) => `${[...header, ...samples].join('\n')}\n`)
    .join('');
}

function labeled(sample: string, nodeId: number): string {
  const label = `node_id="${nodeId}"`;
  // Quotes in label values are escaped, so a value cannot contain this text.
  if (sample.includes(`{${label}`) || sample.includes(`,${label}`)) return sample;
  return sample.replace(/\{\}|[{ ]/, (found) =>
    found === '{' ? `{${label},` : `{${label}}${found === ' ' ? ' ' : ''}`,
  );
}
