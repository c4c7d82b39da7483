// Settings of topics and groups whose values name other topics or groups. They are recognized by their
// endings, so that namespaces also apply to settings that are added later.

/** The names in the value of a setting. Empty for settings that contain no names. */
export function referencedNames(setting: string, value: string): readonly string[] {
  if (!/\.(topic\.name|groups?)$/.test(setting)) return [];
  const names = setting.endsWith('.groups') ? value.split(',') : [value];
  return names.map((name) => name.trim()).filter((name) => name !== '');
}
