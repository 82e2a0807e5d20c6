import { create } from "@bufbuild/protobuf";
import { serviceContext } from "@ringwall/bus";
import { pathOf, quarantineRulesets, readTree, rulesetText } from "@ringwall/policy";
import { ConfigLog, commitId, names } from "@ringwall/streams";
import { takeConfigRecord } from "@ringwall/streams/testing";
import { ConfigCommitSchema, fromHex, Layer } from "@ringwall/wire";
import { expect, it } from "vitest";
import type { KeeperLogs } from "../../context.ts";
import { QuarantineJournal } from "./quarantine-journal.ts";

const QUARANTINE = {
  workload: "web",
  addresses: ["10.0.0.1/32"],
  allowedPrefixes: [],
  allowedWorkloads: [],
};
const FILES = quarantineRulesets(QUARANTINE).map((spec) => ({
  layer: "core" as const,
  path: pathOf({ kind: "Ruleset", spec }),
  text: rulesetText([spec]),
}));

/** Returns a CONFIG whose commits were made at these times, and each change the quarantine. */
function configOf(...times: number[]): ConfigLog {
  const log = new ConfigLog("commits");
  for (const [index, time] of times.entries()) {
    const commit = create(ConfigCommitSchema, {
      parent: fromHex(log.head?.id ?? ""),
      timeUnixMs: BigInt(time),
      puts: FILES.map(({ path }) => ({ layer: Layer.CORE, path, sha256: new Uint8Array(32) })),
      ...(index === 0 && { generation: 1n, environment: "prod" }),
    });
    commit.id = commitId(commit);
    takeConfigRecord(log, index + 1, { case: "commit", value: commit });
  }
  return log;
}

it.each([
  ["repeats a quarantine that was made after the clock was set back", [290_000, 300_000], ["web"]],
  ["accepts a release that was made after the restore", [290_000, 300_000, 400_000], []],
])("the quarantine journal %s", (_title, restored, expected) => {
  const env = { names: names(), instance: "one", environment: "prod" };
  const context = serviceContext(env, {}, () => ({ wallMs: 0, monotonicMs: 0, random: () => 0 }));
  const config = { log: configOf(290_000, 300_000, 1000) };
  // The journal reads no other log.
  const journal = new QuarantineJournal({ ...context, config } as KeeperLogs, undefined);
  journal.record(readTree(FILES).configuration);
  config.log = configOf(...restored);
  expect(journal.lost(undefined).map(({ workload }) => workload)).toEqual(expected);
});
