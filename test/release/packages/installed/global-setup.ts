import type { TestProject } from "vitest/node";
import { OLDEST_NODE } from "../../../../scripts/release/bundles.ts";
import { ROOT } from "../../../support/plane/paths.ts";
import { provideRelease } from "../release.ts";
import { run } from "../run-program.ts";

declare module "vitest" {
  export interface ProvidedContext {
    /** The paths of the oldest supported Node and of the one that runs the tests. */
    nodes: { readonly oldest: string; readonly current: string };
  }
}

/** Provides the release and the oldest Node once, so that test files do not race to do it. */
export default async function setUp(project: TestProject): Promise<void> {
  await provideRelease();
  // The script downloads that Node if the machine has none.
  const oldest = run(process.execPath, ["scripts/node.mjs", `${OLDEST_NODE}`], ROOT).trim();
  project.provide("nodes", { oldest, current: process.execPath });
}
