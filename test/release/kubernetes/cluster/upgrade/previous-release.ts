import { rm } from "node:fs/promises";
import { join } from "node:path";
import { bundlePrograms } from "../../../../../scripts/release/bundles.ts";
import { NODE } from "../../../../support/cli/command.ts";
import {
  PREVIOUS_COMMIT,
  unpackRelease,
} from "../../../compatibility/released-agent/unpack-release.ts";
import { cluster } from "../harness/machines.ts";
import { run, workDirectory } from "../harness/shell.ts";

const RELEASED = join(import.meta.dirname, "../../../compatibility/released-agent");

/** What installs and operates the previous release. */
export interface PreviousRelease {
  readonly chart: string;
  /** The tag of its image, in the repository of today's. */
  readonly tag: string;
  /** Its CLI, as words of a shell command. */
  readonly cli: string;
}

/** Puts the previous release's programs into a copy of today's image, and loads that on the nodes. */
export async function preparePreviousRelease(): Promise<PreviousRelease> {
  const programs = join(workDirectory(), "previous");
  const root = await unpackRelease(PREVIOUS_COMMIT);
  try {
    await bundlePrograms(root, programs, ["agent", "ringwall", "control-plane"]);
  } finally {
    await rm(root, { recursive: true, force: true });
  }
  const dockerfile = `FROM ${process.env.RINGWALL_TEST_IMAGE}
USER 0
RUN command -v conntrack || { apt-get update && apt-get install -y --no-install-recommends conntrack; }
RUN cd /opt/ringwall && rm agent.mjs control-plane.mjs ringwall*.mjs
COPY *.mjs /opt/ringwall/
USER 10001:10001`;
  const image = `${process.env.IMAGE}:${PREVIOUS_COMMIT}`;
  await run("docker", ["build", "--quiet", "--tag", image, "--file", "-", programs], dockerfile);
  const archive = join(workDirectory(), "previous.tar");
  await run("docker", ["save", "--output", archive, image]);
  await cluster("load", archive);
  await rm(archive);
  await run("tar", ["-xzf", join(RELEASED, `${PREVIOUS_COMMIT}-chart.tar.gz`), "-C", programs]);
  return {
    chart: join(programs, "ringwall"),
    tag: PREVIOUS_COMMIT,
    cli: `'${NODE}' '${programs}/ringwall.mjs'`,
  };
}
