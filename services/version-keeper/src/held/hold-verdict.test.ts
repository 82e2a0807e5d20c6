import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { ConfigLog } from "@ringwall/streams";
import { configWith, takeAcceptance } from "@ringwall/testkit";
import { fromHex, type Inputs, InputsSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { evaluateHold, type HeldFacts } from "./hold-verdict.ts";

const REGISTRY = { createdUnixNs: 5n, firstSequence: 1, lastSequence: 100 };

function inputsOf(log: ConfigLog, change: MessageInitShape<typeof InputsSchema> = {}): Inputs {
  return create(InputsSchema, {
    generation: log.generation,
    configSequence: BigInt(log.head?.sequence ?? 0),
    commitId: fromHex(log.head?.id ?? ""),
    registryRevision: 10n,
    ...change,
  });
}

function judge(config: ConfigLog, change: Partial<HeldFacts> = {}) {
  return evaluateHold({
    config,
    hasSeenCommit: false,
    configProblem: undefined,
    environment: "prod",
    head: { kind: "admitted" },
    registry: REGISTRY,
    replaced: new Set(),
    named: [],
    ...change,
  });
}

describe("evaluateHold", () => {
  it("is clear when everything that records reference exists", () => {
    const config = configWith(2);
    const named = [{ where: "VERSIONS", inputs: inputsOf(config), registryCreatedUnixNs: 5n }];
    expect(judge(config, { named })).toEqual({ kind: "clear" });
  });

  it("is empty, not held, when CONFIG has no record and nothing references a commit", () => {
    expect(judge(new ConfigLog("ids"))).toEqual({ kind: "empty" });
  });

  it("is held when CONFIG is empty and this process has seen a commit", () => {
    expect(judge(new ConfigLog("ids"), { hasSeenCommit: true })).toMatchObject({ kind: "held" });
  });

  it("is held when CONFIG is empty and a record references a commit", () => {
    const named = [{ where: "VERSIONS", inputs: inputsOf(configWith(1)) }];
    expect(judge(new ConfigLog("ids"), { named })).toMatchObject({ kind: "held", byCommit: false });
  });

  it("stays held after the loss of all commits was accepted, until the next commit", () => {
    const config = new ConfigLog("ids");
    takeAcceptance(config, 1, { generation: 1_001n });
    expect(judge(config)).toMatchObject({ kind: "held", byCommit: true });
  });

  it.each([
    ["a later commit", { configSequence: 3n }],
    ["another commit at its place", { commitId: new Uint8Array(32).fill(9) }],
    ["a later generation", { generation: 1_001n }],
    ["a later revision of REGISTRY", { registryRevision: 101n }],
  ])("is held when a record references %s", (_what, change) => {
    const config = configWith(2);
    const named = [{ where: "VERSIONS", inputs: inputsOf(config, change) }];
    expect(judge(config, { named })).toMatchObject({ kind: "held", byCommit: false });
  });

  it("is held when REGISTRY was recreated, until a new generation is accepted", () => {
    const config = configWith(1);
    const named = [{ where: "a", inputs: inputsOf(config), registryCreatedUnixNs: 4n }];
    expect(judge(config, { named })).toMatchObject({
      reason: expect.stringMatching(/was recreated/),
    });
    takeAcceptance(config, 2, { generation: 1_001n });
    expect(judge(config, { named })).toEqual({ kind: "clear" });
  });

  it("is held when a referenced REGISTRY revision holds a different record", () => {
    const config = configWith(1);
    const inputs = inputsOf(config, { registryTimeUnixMs: 777n });
    const named = [{ where: "VERSIONS", inputs }];
    expect(judge(config, { named })).toEqual({ kind: "clear" });
    const replaced = new Set(["10 777"]);
    expect(judge(config, { named, replaced })).toMatchObject({
      kind: "held",
      byCommit: false,
      reason: expect.stringMatching(/differs from the record/),
    });
    takeAcceptance(config, 2, { generation: 1_001n });
    expect(judge(config, { named, replaced })).toEqual({ kind: "clear" });
  });

  it("is clear once a lost commit has been overruled", () => {
    const config = configWith(1);
    const lost = inputsOf(config, { configSequence: 7n, commitId: new Uint8Array(32).fill(3) });
    const named = [{ where: "VERSIONS", inputs: lost }];
    expect(judge(config, { named })).toMatchObject({ kind: "held" });
    const { generation, configSequence, commitId } = lost;
    const $typeName = "ringwall.v1.OverruledCommit" as const;
    const overruled = [{ $typeName, generation, configSequence, commitId }];
    takeAcceptance(config, 2, { generation: generation + 1n, overruled });
    expect(judge(config, { named })).toEqual({ kind: "clear" });
  });

  it("is held for an unreadable head, and pending while the head is being read", () => {
    const config = configWith(1);
    const bad = { kind: "bad", reason: "a blob is missing" } as const;
    expect(judge(config, { head: bad })).toMatchObject({ kind: "held", byCommit: true });
    expect(judge(config, { head: { kind: "pending" } })).toEqual({ kind: "pending" });
  });

  it("is held when the service was started for another environment", () => {
    expect(judge(configWith(1), { environment: "staging" })).toMatchObject({
      reason:
        'this control plane serves environment "prod", this instance was started for "staging"',
    });
  });
});
