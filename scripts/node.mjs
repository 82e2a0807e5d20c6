// Finds or downloads a Node that can run the TypeScript sources directly. Plain JavaScript for Node
// 20, because nothing is installed yet.
import { copyFileSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import {
  isAtLeast,
  onPath,
  provide,
  release,
  run,
} from "../packages/base/installation/src/tools/program.mjs";

/** Older versions print a warning when they strip types. */
const OLDEST = [24, 3];

/**
 * Pinned releases, with checksums from SHASUMS256.txt. Node 20 is for testing released packages.
 */
const RELEASES = {
  24: {
    version: "24.21.0",
    sha256: {
      x64: "6e1db87ef58b8819e5d5402eff1536491b18edd8eb7bee5ef7897876e88dc5ff",
      arm64: "724282c3b43aec998aa9527380465b45d229e021b58035f5f4f63095eabfe5d5",
    },
  },
  20: {
    version: "20.20.2",
    sha256: {
      x64: "19e56f0825510207dd904f087fe52faa0a4eb6b2aab5f0ea7a33830d04888b8b",
      arm64: "47ef73d543ecf6eb19435f6c03a0ac4809b3bf0dd6b26c7c571efc2a6572a74d",
    },
  },
};

/** The pinned release that runs the sources and that the host packages contain. */
export const NODE_VERSION = RELEASES[OLDEST[0]].version;

/**
 * Returns the path of a Node >= 24, or of Node 20 if `line` is 20. Tries, in order: the running
 * Node, PATH, `.tools/`, the pinned release (verified by checksum), and conda-forge's build
 * (verified by micromamba). Throws an Error that lists the attempts and explains manual
 * installation.
 */
export function provideNode(root, say, line = OLDEST[0]) {
  const newest = line === OLDEST[0];
  const wanted = newest ? `Node ${OLDEST.join(".")} or newer` : `Node ${line}`;
  // Resolve symlinks, which could otherwise point back to node_modules/.bin.
  const places = [process.execPath, ...onPath("node", process.env.PATH)].map((file) =>
    realpathSync(file),
  );
  return provide(
    {
      wanted,
      suits: (version) => (newest ? isAtLeast(version, OLDEST) : version[0] === line),
      places: new Set(places),
      target: join(root, ".tools", `node-${line}`, "node"),
      sources: [fromMakers(RELEASES[line]), fromCondaForge(line)],
      byHand: `Install ${wanted} by hand (https://nodejs.org), put it on PATH, and start again.`,
    },
    say,
  );
}

function fromMakers({ version, sha256 }) {
  const name = `node-v${version}-linux-${process.arch}.tar.gz`;
  const url = `https://nodejs.org/dist/v${version}/${name}`;
  const unpack = release({ version, url, sha256, program: "." });
  const source = async (scratch) => {
    const folder = await unpack(scratch);
    // The host packages ship this Node, and its licence with it.
    copyFileSync(join(folder, "LICENSE"), join(dirname(scratch), "LICENSE"));
    return join(folder, "bin", "node");
  };
  source.label = unpack.label;
  return source;
}

/** This build loads libraries relative to its own path, so keep its folder and symlink into it. */
function fromCondaForge(line) {
  const source = (scratch) => {
    const folder = scratch.replace("fetch-", "conda-forge-");
    const channel = ["--override-channels", "-c", "conda-forge"];
    try {
      run("micromamba", ["create", "-y", "-q", "-p", folder, ...channel, `nodejs=${line}`]);
    } catch (error) {
      rmSync(folder, { recursive: true, force: true });
      throw error;
    }
    symlinkSync(join(folder, "bin", "node"), join(scratch, "node"));
    return join(scratch, "node");
  };
  source.label = "conda-forge's build";
  return source;
}

// When run directly with a major version as argument, prints the path of that Node.
if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const root = dirname(dirname(process.argv[1]));
  const node = await provideNode(root, () => {}, Number(process.argv[2]));
  process.stdout.write(`${node}\n`);
}
