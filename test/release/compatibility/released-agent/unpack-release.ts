import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { ROOT } from "../../../support/plane/paths.ts";

/** Unpacks a release's agent into a new temporary directory and links its dependencies. */
export async function unpackRelease(release: "c95794e" | "0ebe184" = "c95794e"): Promise<string> {
  const archive = fileURLToPath(new URL(`${release}.tar.gz`, import.meta.url));
  const root = await mkdtemp(join(tmpdir(), "ringwall-released-"));
  await promisify(execFile)("tar", ["-xzf", archive, "-C", root]);
  const links = new Map<string, string>();
  for (const name of await readdir(join(root, "packages"))) {
    const folder = join(root, "packages", name);
    links.set(`@ringwall/${name}`, folder);
    const manifest: { dependencies?: Record<string, string> } = JSON.parse(
      await readFile(join(folder, "package.json"), "utf8"),
    );
    for (const dependency of Object.keys(manifest.dependencies ?? {})) {
      if (!dependency.startsWith("@ringwall/")) links.set(dependency, await installed(dependency));
    }
  }
  for (const [name, target] of links) {
    const link = join(root, "node_modules", name);
    await mkdir(dirname(link), { recursive: true });
    await symlink(target, link);
  }
  return root;
}

async function installed(dependency: string): Promise<string> {
  const found = (await readdir(join(ROOT, "packages")))
    .map((name) => join(ROOT, "packages", name, "node_modules", dependency))
    .find((folder) => existsSync(folder));
  if (found === undefined) throw new Error(`the released agent needs ${dependency}; install it`);
  return found;
}
