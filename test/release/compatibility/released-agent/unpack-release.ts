import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readFile, symlink, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { packageFolders, packagePath } from "../../../../scripts/workspace.ts";
import { ROOT } from "../../../support/plane/paths.ts";

/** The commit of the previous release, 0.8.0. */
export const PREVIOUS_COMMIT = "93a5d54f";

/** The commit of 0.3.2, which writes the old stores and tables that tests upgrade. */
export const OLD_COMMIT = "e813421";

/** Unpacks a release's archive into a new temporary directory and links its dependencies. */
export async function unpackRelease(
  release: typeof PREVIOUS_COMMIT | typeof OLD_COMMIT,
): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), "ringwall-released-"));
  const archive = fileURLToPath(new URL(`${release}.tar.gz`, import.meta.url));
  await promisify(execFile)("tar", ["-xzf", archive, "-C", root]);
  const links = new Map<string, string>();
  for (const folder of packageFolders(root).map((each) => join(root, each))) {
    const manifest: { name: string; dependencies?: Record<string, string> } = JSON.parse(
      await readFile(join(folder, "package.json"), "utf8"),
    );
    links.set(manifest.name, folder);
    for (const dependency of Object.keys(manifest.dependencies ?? {})) {
      if (!dependency.startsWith("@ringwall/")) links.set(dependency, installed(dependency));
    }
  }
  for (const [name, target] of links) {
    const link = join(root, "node_modules", name);
    await mkdir(dirname(link), { recursive: true });
    await symlink(target, link);
  }
  if (release === PREVIOUS_COMMIT) await embedRelay(root);
  return root;
}

/** Does what the bundler of 0.8.0 did with its Perl program, so that today's can bundle that release. */
async function embedRelay(root: string): Promise<void> {
  const source = packagePath(root, "nftables/src/netlink/relay-source.ts");
  const perl = await readFile(join(source, "../relay.pl"), "utf8");
  await writeFile(source, `export const RELAY_SOURCE = ${JSON.stringify(perl)};`);
}

/** Loads a module of an unpacked release. `path` starts with the name of its package. */
export function loadReleased(root: string, path: string): ReturnType<NodeJS.Require> {
  return createRequire(import.meta.url)(packagePath(root, path));
}

function installed(dependency: string): string {
  const found = packageFolders(ROOT)
    .map((folder) => join(ROOT, folder, "node_modules", dependency))
    .find((folder) => existsSync(folder));
  if (found === undefined) throw new Error(`the release needs ${dependency}; install it`);
  return found;
}

/** The archived releases keep `ports: []` in a stored file, but only earlier ones accepted it in a new file. */
export async function acceptEmptyLists(release: string): Promise<void> {
  const source = packagePath(release, "policy/src/finding.ts");
  const text = await readFile(source, "utf8");
  await writeFile(source, text.replace('&& !written.has(finding.file ?? "")', ""));
}
