/** Decides which entries of a checkout's surface its user docs show. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

const MANUAL = ["README.md", "docs/**/*.md", "deploy/**/*.md"];
const NOT_MANUAL = [
  "docs/contributing/adr/*",
  "docs/contributing/architecture.md",
  "**/node_modules",
];
const PROTOCOL = ["docs/**/protocol.md", "examples/{agent,client}/*.{md,js}"];

/** Returns the entries that the docs show. Commands and flags are read from `--help`, so all stay. */
export function keepDocumented(root: string, entries: readonly string[]): string[] {
  const read = (...patterns: readonly string[]): string =>
    globSync([...patterns], { cwd: root, exclude: NOT_MANUAL })
      .map((file) => readFileSync(join(root, file), "utf8"))
      .join("\n");
  const manual = read(...MANUAL);
  const protocol = read(...PROTOCOL);
  // The protocol refers to `ApiError` for its codes, and to `calls.ts` for its operations.
  const [apiError = ""] =
    /^message ApiError \{[^}]*\}/m.exec(read("proto/ringwall/v1/config.proto")) ?? [];
  const codes = new Set(
    `${protocol} ${apiError} ${read("packages/*/README.md")}`.match(/(?<=[`"])[\w-]+(?=[`"])/g),
  );
  const subjects = new Set(
    protocol.match(/(?<=`)rw(?:\.\w+)+/g)?.map((each) => each.replaceAll(/[A-Z]+/g, "*")),
  );
  const showsExport = (specifier: string, name: string): boolean => {
    const [, library] = specifier.split("/");
    const uses = [
      `^import \\{[^}]*\\b${name}\\b`,
      `\`${name}[\`(.<]`,
      `\\b${library}\\.${name}\\b`,
    ];
    return new RegExp(uses.join("|"), "m").test(read(`packages/${library}/README.md`) + protocol);
  };

  return entries.filter((entry) => {
    const [kind, first = "", second] = entry.split(" ");
    switch (kind) {
      case "variable":
        return second !== undefined || manual.includes(first);
      case "metric":
        return manual.includes(`\`${first}\``);
      case "export":
        return showsExport(first, second ?? "");
      case "error-code":
        return codes.has(first);
      case "subject":
        return subjects.has(first) || first.startsWith("rw.api.");
      default:
        return true;
    }
  });
}
