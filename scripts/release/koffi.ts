/** Ships koffi's prebuilt binaries beside the programs, because a bundle cannot contain native code. */
import { mkdirSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import type { Metafile, Plugin } from "esbuild";

/** The processors that the agent runs on, as `process.arch` names them. */
const PROCESSORS = ["x64", "arm64"] as const;

/** Each C library, with the prefix of its folder in koffi's packages. */
const C_LIBRARIES = [
  ["glibc", "linux"],
  ["musl", "musl"],
] as const;

/** The licences of koffi, and of the code that is compiled into it. */
const LICENCES = [
  "LICENSE.txt",
  "vendor/node-addon-api/LICENSE.md",
  "vendor/node-api-headers/LICENSE",
] as const;

/** What replaces `load-koffi.ts`. koffi's JavaScript only finds the binary and adds deprecated names. */
const LOADER = `
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

export function loadKoffi() {
  const libc = readFileSync("/proc/self/maps", "latin1").includes("/ld-musl-") ? "musl" : "glibc";
  return createRequire(import.meta.url)("./koffi-" + process.arch + "-" + libc + ".node");
}`;

/**
 * Makes a bundle load koffi from its own folder, `directory`, and copies the binaries and their licences
 * there. Adds the copied files to `inputs`. A bundle that does not use koffi gets no files.
 */
export function shipKoffi(directory: string, inputs: Metafile["inputs"]): Plugin {
  return {
    name: "ship-koffi",
    setup(bundler) {
      const root = realpathSync(bundler.initialOptions.absWorkingDir ?? ".");
      bundler.onLoad({ filter: /load-koffi\.ts$/ }, ({ path }) => {
        const read = (file: string): Buffer => {
          const source = realpathSync(join(path, "../../node_modules", file));
          const content = readFileSync(source);
          inputs[relative(root, source).replaceAll("\\", "/")] = {
            bytes: content.length,
            imports: [],
          };
          return content;
        };
        copyKoffi(read, directory);
        return { contents: LOADER };
      });
    },
  };
}

function copyKoffi(read: (file: string) => Buffer, directory: string): void {
  mkdirSync(directory, { recursive: true });
  for (const processor of PROCESSORS) {
    for (const [libc, prefix] of C_LIBRARIES) {
      const binary = read(`@koromix/koffi-linux-${processor}/${prefix}_${processor}/koffi.node`);
      writeFileSync(join(directory, `koffi-${processor}-${libc}.node`), binary);
    }
  }
  const notices = LICENCES.map((file) => `koffi/${file}:\n\n${read(`koffi/${file}`)}`);
  writeFileSync(join(directory, "koffi.LEGAL.txt"), notices.join("\n\n"));
}

/** Deletes all of koffi's binaries in `directory` except the one for glibc on `processor`. */
export function keepOnlyKoffiFor(processor: string, directory: string): void {
  for (const name of readdirSync(directory)) {
    if (/^koffi-.*\.node$/.test(name) && name !== `koffi-${processor}-glibc.node`)
      rmSync(join(directory, name));
  }
}
