import { eventually, startNats } from "@ringwall/testkit";
import { expect, it, onTestFinished } from "vitest";
import { Rig } from "../../testing/rig.ts";

const ruleset = (name: string, unixMs: number, more = "") => ({
  path: `policy/ruleset/${name}/ruleset.yaml`,
  text: `kind: Ruleset
name: ${name}
${more}
scope: role=db
rules:
  - { name: sql, peers: [10.0.0.1], ports: [5432], expires: "${new Date(unixMs).toISOString()}" }
`,
});

it("two keepers record each end once, and delete only the grants that have ended", async () => {
  const nats = await startNats();
  const rig = await Rig.connect(nats);
  onTestFinished(async () => {
    await rig.close();
    await nats.stop();
  });
  await Promise.all([rig.keeper(), rig.keeper()].map(async (each) => rig.says(await each, "")));
  const soon = Date.now() + 2000;
  await rig.commit([
    ruleset("grant.0000000a", soon, "description: ticket 7"),
    ruleset("grant.0000000b", soon + 3_600_000),
    ruleset("contractor", soon + 1000),
    ruleset("long-ago", soon - 3_600_000),
  ]);
  const own = async () =>
    (await rig.commits()).filter(({ author }) => author === "ringwall").map((each) => each.message);
  const isDone = (all) => all.some((each) => /contractor|so did/.test(each));
  const messages = await eventually("both have ended", own, isDone, 30_000);
  // A slow machine records both in one commit.
  expect(
    messages
      .toSorted()
      .join("\n")
      .replace(/20\S+Z/g, "T"),
  ).toMatch(
    /^(allow rule sql of ruleset contractor ended at T\ngrant 0000000a ended at T: ticket 7|grant 0000000a ended at T: ticket 7; so did 1 other)$/,
  );
  const names = (await rig.tree()).files.map(({ path }) => path.split("/")[2]);
  expect(names).toEqual(["contractor", "grant.0000000b", "long-ago"]);
});
