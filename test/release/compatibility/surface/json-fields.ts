import type { Node } from "typescript/unstable/ast";
import * as is from "typescript/unstable/ast/is";
import { type Checker, SymbolFlags, type Type } from "typescript/unstable/sync";
import { type FoundCommand, pathsOf } from "./commands.ts";
import { descendants, type Sources } from "./sources.ts";

/** The type of a parameter through which a command adds fields to a shared result document. */
const EXTRA_FIELDS = "Readonly<Record<string, unknown>>";

/** What a piece of code prints with `--json`, and which top-level declarations it uses. */
interface Scanned {
  readonly fields: readonly string[];
  readonly uses: readonly Node[];
}

/**
 * Returns the `--json` fields of every command. They are read from the types of the values that
 * reach `out.result()` and `out.event()` from the command's action, so optional fields and the
 * fields of empty lists are included.
 */
export function jsonEntries(sources: Sources, commands: readonly FoundCommand[]): string[] {
  const scanned = new Map<Node, Scanned>();
  return commands.flatMap(({ path, command, action }) => {
    if (action === undefined) return [];
    const reached = new Set(actionArguments(sources, action));
    const fields = [command.name(), ...command.aliases()].flatMap((name) =>
      listingFields(sources, action.file, name),
    );
    for (const node of reached) {
      const result = scanned.get(node) ?? scan(sources.checker, node);
      scanned.set(node, result);
      fields.push(...result.fields);
      for (const used of result.uses) reached.add(used);
    }
    return pathsOf(path, command).flatMap((each) => fields.map((field) => `json ${each} ${field}`));
  });
}

/** Returns the fields of the error document, including the `data` that single errors add to it. */
export function errorJsonEntries({ checker, files }: Sources): string[] {
  const nodes = files(/\/(?:cli|client|operator)\/src\//).flatMap((file) => descendants(file));
  const documents = nodes
    .filter((node) => is.isFunctionDeclaration(node) && node.name?.text === "errorDocument")
    .flatMap((node) => descendants(node).filter(is.isReturnStatement))
    .flatMap(({ expression }) => (expression ? fieldsAt(checker, expression) : []));
  const data = nodes
    .filter((node) => is.isNewExpression(node) && /Error$/.test(nameOf(node.expression)))
    .flatMap((node) => descendants(node))
    .flatMap((node) => {
      const isProperty = is.isPropertyAssignment(node) || is.isShorthandPropertyAssignment(node);
      return isProperty && nameOf(node.name) === "data" ? fieldsAt(checker, node.name) : [];
    });
  return [...documents, ...data.map((field) => `.error${field}`)].map((field) => `json ${field}`);
}

/** `get rulesets` and its siblings share one generic action: their item type is in a `Listing`. */
function listingFields({ checker, file }: Sources, path: string, name: string): string[] {
  if (!path.endsWith("/get/configuration.ts")) return [];
  return descendants(file(path.replace(/configuration\.ts$/, "listings.ts")))
    .filter(is.isVariableDeclaration)
    .filter((node) => nameOf(node.name) === name.toUpperCase())
    .flatMap((node) => {
      const type = checker.getTypeAtLocation(node.name);
      if (!type?.isTypeReference() || type.getSymbol()?.name !== "Listing") return [];
      const fields = fieldsOf(checker, checker.getTypeArguments(type)[0], []);
      return [`.${name}`, ...fields.map((field) => `.${name}[]${field}`)];
    });
}

function actionArguments(sources: Sources, at: NonNullable<FoundCommand["action"]>): Node[] {
  const file = sources.file(at.file);
  const call = descendants(file)
    .filter(is.isCallExpression)
    .find(
      ({ expression }) =>
        nameOf(expression) === "action" &&
        file.text.slice(0, expression.end).split("\n").length === at.line,
    );
  if (call === undefined) throw new Error(`no .action() call at ${at.file}:${at.line}`);
  return [...call.arguments];
}

function scan(checker: Checker, root: Node): Scanned {
  const nodes = descendants(root, (node) => is.isTypeNode(node) || is.isImportDeclaration(node));
  const fields = nodes.filter(is.isCallExpression).flatMap((call) => {
    const [first] = call.arguments;
    const isOutput = /^(?:result|event)$/.test(nameOf(call.expression));
    if (isOutput && first !== undefined && call.arguments.length === 2) {
      return fieldsAt(checker, first);
    }
    return call.arguments.filter(is.isObjectLiteralExpression).flatMap((argument) => {
      const expected = checker.getContextualType(argument);
      const isExtra = expected && checker.typeToString(expected).startsWith(EXTRA_FIELDS);
      return isExtra ? fieldsAt(checker, argument) : [];
    });
  });
  fields.push(...nodes.flatMap((node) => reportFields(checker, node)));
  // A string literal has a symbol if it is the argument of a dynamic import.
  const names = nodes.filter((node) => is.isIdentifier(node) || is.isStringLiteral(node));
  const uses = [...new Set(checker.getSymbolAtLocation(names))].flatMap((symbol) => {
    const isAlias = symbol !== undefined && (symbol.flags & SymbolFlags.Alias) !== 0;
    const handle = (isAlias ? checker.getAliasedSymbol(symbol) : symbol)?.valueDeclaration;
    const node = handle?.path.includes("/cli/src/") ? handle.resolve() : undefined;
    return node !== undefined && isTopLevel(node) ? [node] : [];
  });
  return { fields, uses };
}

/** A command that commits returns its fields in the `data` of a `Report`, which `runChange` prints. */
function reportFields(checker: Checker, node: Node): string[] {
  const isProperty = is.isPropertyAssignment(node) || is.isShorthandPropertyAssignment(node);
  if (!isProperty || nameOf(node.name) !== "data") return [];
  const expected = is.isObjectLiteralExpression(node.parent)
    ? checker.getContextualType(node.parent)
    : undefined;
  const isReport = expected !== undefined && /\bReport\b/.test(checker.typeToString(expected));
  return isReport ? fieldsAt(checker, node.name) : [];
}

function isTopLevel(node: Node): boolean {
  const statement = is.isVariableDeclaration(node) ? node.parent.parent : node;
  return is.isSourceFile(statement) || is.isSourceFile(statement.parent);
}

function nameOf(node: Node): string {
  if (is.isPropertyAccessExpression(node)) return node.name.text;
  return is.isIdentifier(node) ? node.text : "";
}

function fieldsAt(checker: Checker, node: Node): string[] {
  return fieldsOf(checker, checker.getTypeAtLocation(node), []);
}

/** Returns paths in jq's notation, with `.*` for the keys of a map. */
function fieldsOf(checker: Checker, type: Type | undefined, outer: readonly Type[]): string[] {
  if (type === undefined || outer.includes(type)) return [];
  const below = (step: string, inner: Type | undefined): string[] =>
    fieldsOf(checker, inner, [...outer, type]).map((field) => `${step}${field}`);
  if (type.isUnionType()) return (type.getTypes() ?? []).flatMap((each) => below("", each));
  const parts = type.isIntersectionType() ? (type.getTypes() ?? []) : [type];
  if (!parts.every((part) => part.isObjectType())) return [];
  const name = type.getSymbol()?.name ?? "";
  if (/^(?:Uint8Array|Buffer|Date|Set|ReadonlySet)$/.test(name)) return [];
  const typeArguments = type.isTypeReference() ? checker.getTypeArguments(type) : [];
  if (/^(?:Readonly)?Map$/.test(name)) return below(".*", typeArguments[1]);
  if (checker.isArrayLikeType(type)) return typeArguments.flatMap((each) => below("[]", each));
  const properties = checker.getPropertiesOfType(type).filter(({ name }) => !name.startsWith("$"));
  const types = checker.getTypeOfSymbol(properties);
  return [
    ...properties.flatMap(({ name }, index) => [`.${name}`, ...below(`.${name}`, types[index])]),
    ...checker.getIndexInfosOfType(type).flatMap(({ valueType }) => below(".*", valueType)),
  ];
}
