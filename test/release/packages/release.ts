import { delimiter, join, resolve } from "node:path";
import { provideNatsServer } from "@ringwall/installation";
import { ROOT } from "../../support/plane/paths.ts";
import { buildIfChanged } from "./cached-build.ts";
import { run } from "./run-program.ts";

const PACKING_TOOLS = ["dpkg-deb", "rpmbuild", "tar", "npm"];
const PREBUILT = process.env.RINGWALL_TEST_RELEASE;

/** Folder of the release under test: RINGWALL_TEST_RELEASE, or the one that `npm run release` writes. */
export const RELEASE: string = PREBUILT ? resolve(PREBUILT) : join(ROOT, "dist", "release");

/** Runs `npm run release`, unless its last result is current or RINGWALL_TEST_RELEASE is set. */
export async function provideRelease(): Promise<void> {
  if (PREBUILT) return;
  const started = performance.now();
  const nats = await provideNatsServer(process.env, () => undefined);
  const tools = (process.env.PATH ?? "")
    .split(delimiter)
    .flatMap((folder) => PACKING_TOOLS.map((tool) => join(folder, tool)));
  const dependencies = join(ROOT, "node_modules/.pnpm/lock.yaml");
  const wasBuilt = buildIfChanged({
    root: ROOT,
    out: RELEASE,
    otherInputs: [process.execPath, nats.path, dependencies, ...new Set(tools)],
    run: () => run(process.execPath, [join(ROOT, "scripts/release.ts")], ROOT),
  });
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  process.stdout.write(`${wasBuilt ? "built" : "reused"} dist/release (${seconds} s)\n`);
}
