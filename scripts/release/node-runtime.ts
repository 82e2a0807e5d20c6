import { execFileSync } from "node:child_process";
import {
  copyFileSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join, relative } from "node:path";

/** Libraries of glibc and GCC, on which the packages depend. */
const SYSTEM_LIBRARY = /^(?:ld-linux.*|lib(?:c|m|dl|rt|pthread|atomic|gcc_s|stdc\+\+))\.so/;

/** The fields that are used from a package's record in `conda-meta`. */
interface CondaRecord {
  readonly name: string;
  readonly version: string;
  readonly license: string;
  readonly files: readonly string[];
  readonly extracted_package_dir: string;
}

/**
 * Copies a Node into `folder` as `bin/node`, with its shared libraries in `lib` and its licences in
 * `licenses`. `installedAt` is the path of that folder on a host. Throws if the Node can't be moved.
 */
export function copyNodeRuntime(node: string, folder: string, installedAt: string): void {
  const binary = realpathSync(node);
  const prefix = dirname(dirname(binary));
  const isConda = isCondaBuild(binary);
  for (const name of ["bin", "lib", "licenses"]) mkdirSync(join(folder, name), { recursive: true });
  copyFileSync(binary, join(folder, "bin/node"));
  const copied = new Set([relative(prefix, binary)]);
  for (const [name, path] of sharedLibraries(binary)) {
    if (isConda && path.startsWith(`${prefix}/`)) {
      writeFileSync(join(folder, "lib", name), relocate(readFileSync(path), prefix, installedAt));
      copied.add(relative(prefix, path));
    } else if (!SYSTEM_LIBRARY.test(name)) {
      throw new Error(
        `${binary} needs ${path}, which other hosts may lack; use a Node from nodejs.org or conda-forge`,
      );
    }
  }
  const license = findLicense(binary);
  if (isConda) copyCondaLicenses(prefix, copied, join(folder, "licenses"));
  else if (license !== undefined) copyFileSync(license, join(folder, "licenses/LICENSE"));
  else throw new Error(`found no LICENSE for ${binary}; copy the one of its release beside it`);
}

/** True if `copyNodeRuntime` finds this Node's licence. */
export function hasLicense(node: string): boolean {
  const binary = realpathSync(node);
  return isCondaBuild(binary) || findLicense(binary) !== undefined;
}

function isCondaBuild(binary: string): boolean {
  return existsSync(join(dirname(binary), "../conda-meta"));
}

/** Returns the name and the real path of each shared library that a program loads. */
function sharedLibraries(binary: string): (readonly [string, string])[] {
  const listed = execFileSync("ldd", [binary], { encoding: "utf8" });
  return [...listed.matchAll(/^\s*(\S+) => (\/.*) \(0x/gm)].map(([, name = "", path = ""]) => [
    basename(name),
    realpathSync(path),
  ]);
}

/**
 * Replaces a path prefix in the C strings of a binary, padding with NUL as conda does. Otherwise OpenSSL
 * would load its configuration and modules from the build machine's path on every host.
 */
function relocate(bytes: Buffer, from: string, to: string): Buffer {
  for (let start = bytes.indexOf(from); start !== -1; start = bytes.indexOf(from, start + 1)) {
    const end = bytes.indexOf(0, start);
    const replaced = Buffer.from(bytes.toString("utf8", start, end).replaceAll(from, to));
    if (replaced.length > end - start) throw new Error(`${from} is too short to become ${to}`);
    replaced.copy(bytes.fill(0, start, end), start);
  }
  return bytes;
}

function findLicense(binary: string): string | undefined {
  const places = [
    "LICENSE",
    "../LICENSE",
    "../share/doc/node/LICENSE",
    "../share/doc/nodejs/LICENSE",
  ];
  return places.map((place) => join(dirname(binary), place)).find(existsSync);
}

/** Copies the licences of the conda packages that own the copied files, and lists those packages. */
function copyCondaLicenses(prefix: string, copied: ReadonlySet<string>, folder: string): void {
  const records = globSync(join(prefix, "conda-meta/*.json"))
    .sort()
    .map((file): CondaRecord => JSON.parse(readFileSync(file, "utf8")))
    .filter(({ files }) => files.some((file) => copied.has(file)));
  for (const { name, license, files, extracted_package_dir: unpacked } of records) {
    const target = join(folder, name);
    if (!existsSync(unpacked)) {
      throw new Error(`the licence of ${name} is gone with ${unpacked}; install ${prefix} again`);
    }
    const texts = files.filter((file) => file.startsWith("share/licenses/"));
    for (const text of texts) cpSync(join(prefix, text), join(target, basename(text)));
    // GCC's libraries include only their exception to the GPL.
    if (license.startsWith("GPL-3.0")) {
      cpSync("/usr/share/common-licenses/GPL-3", join(target, "GPL-3"));
    }
    const licenses = join(unpacked, "info/licenses");
    if (existsSync(licenses)) cpSync(licenses, target, { recursive: true });
  }
  const lines = records.map(({ name, version, license }) => `${name} ${version}: ${license}\n`);
  const heading =
    "Built by conda-forge. Recipes and sources: https://conda-forge.org/packages/\n\n";
  writeFileSync(join(folder, "README"), heading + lines.join(""));
}
