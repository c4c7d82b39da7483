// Finds the declarations that an application can reach from an entry point of a built package.
import ts from 'typescript';

export interface PublicDeclaration {
  /** `Producer`, `Producer.send` or `connect`. */
  readonly name: string;
  /** Functions include methods and getters. */
  readonly kind: 'class' | 'function' | 'other';
  /** Without tags. Empty if there is no docstring. */
  readonly description: string;
  readonly examples: readonly string[];
}

function kindOf(node: ts.Declaration, checker: ts.TypeChecker): PublicDeclaration['kind'] {
  if (ts.isClassDeclaration(node)) return 'class';
  const isCallable = ts.isVariableDeclaration(node)
    ? checker.getTypeAtLocation(node).getCallSignatures().length > 0
    : ts.isFunctionLike(node);
  return isCallable ? 'function' : 'other';
}

const nameOf = (node: ts.Declaration): string => ts.getNameOfDeclaration(node)?.getText() ?? '';

function docstringOf(node: ts.Declaration): Pick<PublicDeclaration, 'description' | 'examples'> {
  const docstring = ts.getJSDocCommentsAndTags(node).findLast(ts.isJSDoc);
  const examples = docstring?.tags?.filter((tag) => tag.tagName.text === 'example') ?? [];
  return {
    description: ts.getTextOfJSDocComment(docstring?.comment) ?? '',
    examples: examples.flatMap(({ comment }) => ts.getTextOfJSDocComment(comment) ?? []),
  };
}

/**
 * The exports of `entryPoint`, their public members, and the types of the same package that their signatures
 * mention.
 */
export function publicDeclarations(entryPoint: string): PublicDeclaration[] {
  const program = ts.createProgram([entryPoint], {
    module: ts.ModuleKind.NodeNext,
    noLib: true,
    types: [],
  });
  const folder = entryPoint.slice(0, entryPoint.lastIndexOf('/dist/'));
  const checker = program.getTypeChecker();
  const found = new Map<ts.Node, PublicDeclaration>();
  const declarationsOf = (symbol: ts.Symbol | undefined): ts.Declaration[] =>
    (symbol && symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol)
      ?.declarations ?? [];

  function followTypes(node: ts.Node): void {
    if (ts.isTypeReferenceNode(node) || ts.isExpressionWithTypeArguments(node)) {
      const name = ts.isTypeReferenceNode(node) ? node.typeName : node.expression;
      for (const each of declarationsOf(checker.getSymbolAtLocation(name))) {
        if (each.getSourceFile().fileName.startsWith(folder)) add(each, nameOf(each));
      }
    }
    ts.forEachChild(node, followTypes);
  }

  function add(node: ts.Declaration, name: string): void {
    if (found.has(node)) return;
    found.set(node, { name, kind: kindOf(node, checker), ...docstringOf(node) });
    if (!ts.isClassDeclaration(node) && !ts.isInterfaceDeclaration(node)) {
      followTypes(node);
      return;
    }
    node.heritageClauses?.forEach(followTypes);
    for (const member of node.members) {
      // Most constructors are called only by the package, with its own parts.
      if (!ts.isConstructorDeclaration(member)) add(member, `${name}.${nameOf(member)}`);
    }
  }

  const entryModule = checker.getSymbolAtLocation(program.getSourceFile(entryPoint)!)!;
  const exported = checker.getExportsOfModule(entryModule).flatMap(declarationsOf);
  for (const each of exported) add(each, nameOf(each));
  return [...found.values()];
}
