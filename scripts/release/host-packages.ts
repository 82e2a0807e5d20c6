import { execFile, execFileSync, spawnSync } from "node:child_process";
import {
  chmodSync,
  cpSync,
  globSync,
  mkdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { packDebian } from "./debian-package.ts";
import { CONFIGURATION, HOME, type HostTree } from "./host-tree.ts";
import { keepOnlyKoffiFor } from "./koffi.ts";
import { copyNodeRuntime } from "./node-runtime.ts";
import { packRpm } from "./rpm-package.ts";

/** Files of the checkout: source, path in the tarball, and system path in the .deb and the .rpm. */
const SYSTEM_FILES = [
  ["deploy/systemd/agent.env", "systemd/agent.env", CONFIGURATION],
  ["deploy/debian/modules.conf", "systemd/modules.conf", "/usr/lib/modules-load.d/ringwall.conf"],
  ...[
    "ringwall-agent.service",
    "ringwall-rules.service",
    "ringwall-shutdown.service",
    "ringwall-hosts.path",
    "ringwall-hosts.service",
    "ringwall-containers.service",
  ].map(
    (unit) =>
      [`deploy/systemd/${unit}`, `systemd/${unit}`, `/usr/lib/systemd/system/${unit}`] as const,
  ),
  ["deploy/systemd/README.md", "systemd/README.md", "/usr/share/doc/ringwall/README.md"],
  ["LICENSE", "LICENSE", "/usr/share/doc/ringwall/copyright"],
] as const;

/** What the host packages are made from. */
export interface HostPackageOptions {
  readonly root: string;
  readonly version: string;
  /** The packed npm package; the host packages contain its files, with one of koffi's binaries. */
  readonly npmPackage: string;
  /** Path of the nats-server to include. */
  readonly natsServer: string;
  /** Path of the Node to include. */
  readonly node: string;
  /** A folder that does not exist yet, for intermediate files. */
  readonly scratch: string;
  readonly out: string;
}

/**
 * Packs the .deb, the .rpm and the tarball for this machine's architecture, each with Node and
 * nats-server. Returns a note for each format whose packing tool is not installed.
 */
export async function packForHosts(options: HostPackageOptions): Promise<string[]> {
  const { root, version, scratch, out } = options;
  const tree = buildTree(options);
  const formats = [
    { tool: "dpkg-deb", format: ".deb", pack: () => packDebian(root, tree, scratch, out) },
    { tool: "rpmbuild", format: ".rpm", pack: () => packRpm(root, tree, scratch, out) },
    { tool: "tar", format: "tarball", pack: () => packTarball(tree, version, out) },
  ];
  const missing = formats.filter(({ tool }) => spawnSync(tool, ["--version"]).status !== 0);
  await Promise.all(formats.filter((each) => !missing.includes(each)).map(({ pack }) => pack()));
  return missing.map(({ tool, format }) => `no ${format} was made: ${tool} is not installed`);
}

function buildTree(options: HostPackageOptions): HostTree {
  const { root, version, npmPackage, natsServer, node, scratch } = options;
  const folder = join(scratch, "tree");
  const home = join(folder, HOME);
  mkdirSync(home, { recursive: true });
  execFileSync("tar", ["-xzf", npmPackage, "-C", home, "--strip-components=1"]);
  keepOnlyKoffiFor(process.arch, home);
  copyNodeRuntime(node, join(home, "node"), `${HOME}/node`);
  cpSync(join(root, "scripts/release/ringwall.sh"), join(home, "bin/ringwall"));
  cpSync(
    join(root, "deploy/systemd/upgrade-settings.sh"),
    join(home, "systemd/upgrade-settings.sh"),
  );
  cpSync(natsServer, join(home, "bin/nats-server"), { dereference: true });
  writeFileSync(
    join(home, "NOTICE"),
    "bin/nats-server is by the NATS Authors (https://github.com/nats-io/nats-server),\n" +
      "under the Apache License 2.0; see LICENSE. The licences of Node.js and of its\n" +
      "libraries are in node/licenses. koffi-*.node is by Niels Martignène\n" +
      "(https://koffi.dev/), under the MIT License; see koffi.LEGAL.txt.\n",
  );
  for (const [source, inTarball, onSystem] of SYSTEM_FILES) {
    cpSync(join(root, source), join(home, inTarball));
    cpSync(join(root, source), join(folder, onSystem));
  }
  // Modes must not depend on the umask of the build.
  execFileSync("chmod", ["-R", "u=rwX,go=rX", folder]);
  for (const program of globSync(join(home, "{bin,node/bin}/*"))) chmodSync(program, 0o755);
  chmodSync(join(folder, CONFIGURATION), 0o600);
  mkdirSync(join(folder, "usr/bin"));
  chmodSync(join(folder, "usr/bin"), 0o755);
  symlinkSync(`${HOME}/bin/ringwall`, join(folder, "usr/bin/ringwall"));
  const systemFiles = ["/usr/bin/ringwall", ...SYSTEM_FILES.map(([, , onSystem]) => onSystem)];
  return { folder, version, systemFiles, glibc: neededGlibc(home) };
}

/** Returns the newest glibc symbol version that a bundled binary refers to, such as "2.28". */
function neededGlibc(home: string): string {
  const minors = globSync(join(home, "{bin/*,node/bin/*,node/lib/*,*.node}")).flatMap((file) =>
    [...readFileSync(file, "latin1").matchAll(/\0GLIBC_2\.(\d+)/g)].map(([, minor]) =>
      Number(minor),
    ),
  );
  return `2.${Math.max(...minors)}`;
}

async function packTarball({ folder }: HostTree, version: string, out: string): Promise<void> {
  const file = join(out, `ringwall-${version}-linux-${process.arch}.tar.gz`);
  await promisify(execFile)("tar", [
    "--create",
    "--file",
    file,
    "--use-compress-program",
    "gzip -1",
    "--owner=0",
    "--group=0",
    "--sort=name",
    "-C",
    join(folder, "opt"),
    "ringwall",
  ]);
}
