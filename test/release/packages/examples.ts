import { execFileSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

/**
 * A code example from a package's README. `prints` is the expected output, taken from its comments.
 */
export interface Example {
  readonly name: string;
  readonly code: string;
  readonly prints: readonly string[];
}

/** Every JavaScript example of the published libraries' READMEs. */
export function readExamples(): Example[] {
  return globSync("packages/*/README.md", { cwd: ROOT })
    .sort()
    .flatMap((page) =>
      [...readFileSync(join(ROOT, page), "utf8").matchAll(/^```js\n([\s\S]*?)^```/gm)].map(
        ([, code = ""]) => ({
          name: page.split("/")[1] ?? page,
          code,
          prints: [...code.matchAll(/^console\.log\(.*\); \/\/ (.*)$/gm)].map(
            (line) => line[1] ?? "",
          ),
        }),
      ),
    );
}

/** Runs an example with the packages installed in `folder` and returns its output lines. */
export function runExample({ code }: Example, folder: string, node = process.execPath): string[] {
  const printed = execFileSync(node, ["--input-type=module", "--eval", code], {
    cwd: folder,
    encoding: "utf8",
  });
  return printed.trimEnd().split("\n");
}
