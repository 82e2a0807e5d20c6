import { create } from "@bufbuild/protobuf";
import { serviceContext } from "@ringwall/bus";
import { readTree } from "@ringwall/policy";
import { deadlineText } from "@ringwall/rendered";
import { ConfigLog, commitId, names } from "@ringwall/streams";
import { takeConfigRecord } from "@ringwall/streams/testing";
import { ConfigCommitSchema, fromHex, Layer } from "@ringwall/wire";
import { expect, it } from "vitest";
import type { KeeperLogs } from "../../context.ts";
import { GrantJournal } from "./grant-journal.ts";

const path = "policy/ruleset/grant.0000000a/ruleset.yaml";
const START_S = 2_000_000_000;

/** Returns a CONFIG whose commits give a grant these deadlines, in seconds from the start. 0 deletes it. */
function configOf(deadlines: readonly number[]) {
  const log = new ConfigLog("commits");
  for (const [index, seconds] of deadlines.entries()) {
    const file = { layer: Layer.CORE, path, sha256: new Uint8Array(32).fill(seconds) };
    const commit = create(ConfigCommitSchema, {
      parent: fromHex(log.head?.id ?? ""),
      ...(seconds === 0 ? { deletes: [file] } : { puts: [file] }),
      ...(index === 0 && { generation: 1n, environment: "prod" }),
    });
    commit.id = commitId(commit);
    takeConfigRecord(log, index + 1, { case: "commit", value: commit });
  }
  const seconds = deadlines.at(-1) ?? 0;
  const rule = `{ peers: [10.0.0.1], ports: [80], expires: "${deadlineText(START_S + seconds)}" }`;
  const text = `kind: Ruleset\nname: grant.0000000a\nscope: role=db\nrules: [${rule}]`;
  const { configuration } = readTree(seconds === 0 ? [] : [{ layer: "core", path, text }]);
  return { log, configuration };
}

function start() {
  const moment = { wallMs: START_S * 1000, monotonicMs: 0, random: () => 0 };
  const env = { names: names(), instance: "one", environment: "prod" };
  const config = { log: new ConfigLog("commits") };
  // The journal reads no other log.
  const context = { ...serviceContext(env, {}, () => moment), config } as KeeperLogs;
  const journal = new GrantJournal(context, undefined);
  /** Returns the seconds at which the revived grants should end. */
  const read = (deadlines: readonly number[]) => {
    const { log, configuration } = configOf(deadlines);
    config.log = log;
    expect(journal.record(configuration)).toBe(journal.mayBeRevived);
    return journal.revived(configuration).map(({ endsUnixS }) => Math.max(0, endsUnixS - START_S));
  };
  return { moment, journal, read };
}

it.each([
  ["ends a grant that was ended after the backup", [60, 0], [60], [0]],
  ["ends a grant that was extended and then ended", [60, 90, 0], [60], [0]],
  ["ends a grant that was ended and then made again", [60, 0, 90], [60], [0]],
  ["shortens a grant that was shortened", [60, 30], [60], [30]],
  ["leaves a grant that was only extended", [60, 90], [60], []],
  ["leaves a grant that was made again before the backup", [60, 0, 60], [60, 0, 60], []],
  ["leaves a grant that was made again after the restore", [60, 0], [60, 50], []],
])("the grant journal %s", (_title, history, restored, expected) => {
  const { read } = start();
  for (const at of history.keys()) expect(read(history.slice(0, at + 1))).toEqual([]);
  expect(read(restored)).toEqual(expected);
});

it("the grant journal takes no backup from before a grant for its end", () => {
  const { read } = start();
  for (const deadlines of [
    [10, 0],
    [10, 0, 60],
    [10, 0],
  ])
    read(deadlines);
  expect(read([10, 0, 60])).toEqual([]);
});

it("the grant journal forgets a grant once its original deadline has passed", () => {
  const { moment, journal, read } = start();
  for (const deadlines of [[60], [60, 0]]) read(deadlines);
  expect(journal.journal.entries.size).toBe(1);
  moment.wallMs += 60_000;
  read([60, 0, 0]);
  expect(journal.journal.entries.size).toBe(0);
});
