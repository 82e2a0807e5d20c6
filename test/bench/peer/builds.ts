import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { bundlePrograms } from "../../../scripts/release/bundles.ts";
import {
  PREVIOUS_COMMIT,
  unpackRelease,
} from "../../release/compatibility/released-agent/unpack-release.ts";
import { DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";
import { ROOT } from "../../support/plane/paths.ts";

const BASELINE = process.env.RINGWALL_BENCH_BASELINE;

/** One Ringwall under test, with a control plane and hosts of its own. */
export interface Build {
  readonly name: string;
  readonly isBaseline: boolean;
  readonly natsPort: number;
  /** The directory of its sources. */
  readonly root: string;
  /** The directory of its bundled programs. */
  readonly programs: string;
}

/** Bundles this checkout, and the baseline if there is one, in the same way as a release. */
export async function bundleBuilds(cleanup: AsyncDisposableStack): Promise<readonly Build[]> {
  const removeLater = (directory: string) =>
    cleanup.adopt(directory, () => rm(directory, { recursive: true, force: true }));
  const bundle = async (build: Omit<Build, "programs">): Promise<Build> => {
    const programs = removeLater(await mkdtemp(join(tmpdir(), "ringwall-bundle-")));
    await bundlePrograms(build.root, programs, [...DELIVERY_SERVICES, "agent"]);
    return { ...build, programs };
  };
  const own = await bundle({ name: "Ringwall", isBaseline: false, natsPort: 4222, root: ROOT });
  if (!BASELINE) return [own];
  const isRelease = BASELINE === PREVIOUS_COMMIT;
  const root = isRelease ? removeLater(await unpackRelease(BASELINE)) : resolve(BASELINE);
  const name = isRelease ? BASELINE : "baseline";
  return [own, await bundle({ name, isBaseline: true, natsPort: 4223, root })];
}
