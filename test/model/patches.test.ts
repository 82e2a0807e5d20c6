import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { PACKAGE_FOLDERS } from "../../scripts/workspace.ts";
import { ROOT } from "../support/plane/paths.ts";
import { MUTATIONS as RULE_MUTATIONS } from "./agreement/mutations.ts";
import { MUTATIONS } from "./simulation/mutations/mutations.ts";
import {
  partitionsPatch,
  READ_ONCE,
  SHORT_MARKERS,
  SHORT_TOMBSTONES,
  SMALL_RECORDS,
} from "./simulation/patches.ts";

// The mutations run only in the full tier, so this is how a change learns that it outdated one.
it("every patch of the sources finds its text exactly once", { tags: "core" }, () => {
  const sources = globSync(`${PACKAGE_FOLDERS}/src/**/*.ts`, { cwd: ROOT });
  const settings = [
    partitionsPatch(4),
    READ_ONCE,
    SHORT_MARKERS,
    SMALL_RECORDS,
    ...SHORT_TOMBSTONES,
  ];
  const all = [{ name: "settings", patches: settings }, ...MUTATIONS, ...RULE_MUTATIONS];
  const outdated = all.flatMap(({ name, patches }) =>
    patches.flatMap(({ file, find }) => {
      const counts = sources
        .filter((source) => source.endsWith(file))
        .map((source) => readFileSync(join(ROOT, source), "utf8").split(find).length - 1);
      return counts.join() === "1" ? [] : [{ name, file, find, counts }];
    }),
  );
  expect(outdated).toEqual([]);
});
