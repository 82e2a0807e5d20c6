// Finds or downloads the Node that the host packages contain.
import { copyFileSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import {
  provide,
  release,
  run,
  type Source,
} from "../../packages/base/installation/src/tools/program.mjs";
import { hasLicense } from "./node-runtime.ts";

/** The pinned release, with its checksums from SHASUMS256.txt. */
export const NODE_VERSION = "26.10.0";
const SHA256 = {
  x64: "cb5c9ce9c80d7b8821e3a258543c71b939138cf17c74d5cc44bbe85d6dbc5ad8",
  arm64: "423a41bff8e2a2fa15e702fefe2919ef95823b2378744daccb8439302534b44f",
};

/**
 * Returns the running Node if its licence is installed with it. Otherwise downloads the pinned release into
 * `directory`, or else conda-forge's build of it. Throws an Error that lists the attempts.
 */
export async function provideShippedNode(
  directory: string,
  say: (text: string) => void,
): Promise<{ readonly path: string; readonly version: string }> {
  if (hasLicense(process.execPath))
    return { path: process.execPath, version: process.versions.node };
  const path = await provide(
    {
      wanted: `Node ${NODE_VERSION}`,
      suits: (version) => version.join(".") === NODE_VERSION,
      places: [],
      target: join(directory, "node", "node"),
      sources: [fromMakers(), fromCondaForge()],
      byHand: `Copy the LICENSE of its release beside ${process.execPath}, and start again.`,
    },
    say,
  );
  return { path, version: NODE_VERSION };
}

function fromMakers(): Source {
  const name = `node-v${NODE_VERSION}-linux-${process.arch}.tar.gz`;
  const url = `https://nodejs.org/dist/v${NODE_VERSION}/${name}`;
  const unpack = release({ version: NODE_VERSION, url, sha256: SHA256, program: "." });
  const source = async (scratch: string): Promise<string> => {
    const folder = await unpack(scratch);
    copyFileSync(join(folder, "LICENSE"), join(dirname(scratch), "LICENSE"));
    return join(folder, "bin", "node");
  };
  return Object.assign(source, { label: unpack.label });
}

/** This build loads libraries relative to its own path, so keep its folder and symlink into it. */
function fromCondaForge(): Source {
  const source = async (scratch: string): Promise<string> => {
    const folder = scratch.replace("fetch-", "conda-forge-");
    const channel = ["--override-channels", "-c", "conda-forge"];
    try {
      run("micromamba", ["create", "-y", "-q", "-p", folder, ...channel, `nodejs=${NODE_VERSION}`]);
    } catch (error) {
      rmSync(folder, { recursive: true, force: true });
      throw error;
    }
    symlinkSync(join(folder, "bin", "node"), join(scratch, "node"));
    return join(scratch, "node");
  };
  return Object.assign(source, { label: "conda-forge's build" });
}
