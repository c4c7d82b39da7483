// Reads the names that an entry point of a published library exports.
import { readFileSync } from 'node:fs';
import ts from 'typescript';

/**
 * Returns the sorted names. Throws unless the file consists of export lists, because `export *` would publish
 * a new name unnoticed.
 * @param {string} file
 * @returns {{ values: string[], types: string[] }}
 */
export function exportedNames(file) {
  const source = ts.createSourceFile(file, readFileSync(file, 'utf8'), ts.ScriptTarget.Latest);
  const names = { values: [], types: [] };
  for (const statement of source.statements) {
    const list = ts.isExportDeclaration(statement) ? statement.exportClause : undefined;
    if (list === undefined || !ts.isNamedExports(list))
      throw new Error(`${file} may contain only export lists, but has: ${statement.getText(source)}`);
    for (const { name, isTypeOnly } of list.elements)
      names[statement.isTypeOnly || isTypeOnly ? 'types' : 'values'].push(name.text);
  }
  return { values: names.values.sort(), types: names.types.sort() };
}
