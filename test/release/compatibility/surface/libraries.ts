import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import * as is from "typescript/unstable/ast/is";
import { SymbolFlags } from "typescript/unstable/sync";
import { libraryFolders } from "../../../../scripts/release/libraries.ts";
import { descendants, type Sources } from "./sources.ts";

interface Manifest {
  readonly name: string;
  readonly exports?: Readonly<Record<string, string>>;
}

/** Returns the values and types that every entry point of every published library exports. */
export function exportEntries({ root, checker, file }: Sources): string[] {
  return libraryFolders().flatMap((folder) => {
    const path = join(root, "packages", basename(folder), "package.json");
    if (!existsSync(path)) return [];
    const manifest: Manifest = JSON.parse(readFileSync(path, "utf8"));
    return Object.entries(manifest.exports ?? {}).flatMap(([subpath, target]) => {
      if (!target.endsWith(".ts")) return [];
      const module = checker.getSymbolAtLocation(file(join(dirname(path), target)));
      const specifier = join(manifest.name, subpath);
      return (module ? checker.getExportsOfModule(module) : []).flatMap((symbol) => {
        const { flags } =
          symbol.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
        return [
          ...(flags & SymbolFlags.Value ? [`export ${specifier} ${symbol.name}`] : []),
          ...(flags & SymbolFlags.Type ? [`export ${specifier} type ${symbol.name}`] : []),
        ];
      });
    });
  });
}

/** Returns the members of all union types named `…Code`, and the codes that services answer with. */
export function errorCodeEntries({ files }: Sources): string[] {
  return files(/^(?:packages|services)\//)
    .flatMap((file) => [
      ...file.statements
        .filter((node) => is.isTypeAliasDeclaration(node) && /Code$/.test(node.name.text))
        .flatMap((node) => descendants(node).filter(is.isStringLiteral))
        .map(({ text }) => text),
      ...[...file.text.matchAll(/new ApiFailure\(\s*"([^"]+)"/g)].map(([, code = ""]) => code),
    ])
    .filter((code) => code !== "")
    .map((code) => `error-code ${code}`);
}
