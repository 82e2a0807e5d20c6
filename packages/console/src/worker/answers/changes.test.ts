import { create } from "@bufbuild/protobuf";
import type { CommitTrace, TracedWorkload } from "@ringwall/client";
import { AgentState, WorkloadStatusSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { rolloutProgress } from "./changes.ts";

const STORED = 1_000;
const through = (partitions: number) =>
  new Map(Array.from({ length: partitions }, (_, partition) => [partition, STORED + 5]));

function trace(versioned: number, workloads: readonly TracedWorkload[]): CommitTrace {
  return {
    sequence: 1n,
    commitId: new Uint8Array(),
    author: "",
    claimedAuthor: "",
    message: "",
    storedUnixMs: STORED,
    rendered: through(64),
    versioned: through(versioned),
    workloads,
  };
}

const HAVING: TracedWorkload = {
  id: "web-1",
  partition: 0,
  fromVersion: 0n,
  version: 1n,
  hasAcked: true,
  status: undefined,
  renderedUnixMs: STORED + 5,
  versionedUnixMs: STORED + 5,
  ackedUnixMs: STORED + 20,
};

describe("the rollout state of a commit", () => {
  it("is under-way until every partition is versioned, even if all known hosts have it", () => {
    expect(rolloutProgress(trace(63, [HAVING]))).toEqual({
      state: "under-way",
      hosts: 1,
      acked: 1,
    });
    expect(rolloutProgress(trace(63, []))).toEqual({ state: "under-way", hosts: 0, acked: 0 });
  });

  it("is online when only offline hosts lack the commit", () => {
    const late = { ...HAVING, id: "web-2", hasAcked: false };
    const at = (state: AgentState) =>
      rolloutProgress(
        trace(64, [HAVING, { ...late, status: create(WorkloadStatusSchema, { state }) }]),
      );
    expect(at(AgentState.OFFLINE)).toEqual({ state: "online", hosts: 2, acked: 1 });
    expect(at(AgentState.PENDING)).toEqual({ state: "under-way", hosts: 2, acked: 1 });
  });

  it("is everywhere, or nobody if no host changed, once every partition is versioned", () => {
    expect(rolloutProgress(trace(64, [HAVING]))).toEqual({
      state: "everywhere",
      hosts: 1,
      tookMs: 20,
    });
    expect(rolloutProgress(trace(64, []))).toEqual({ state: "nobody" });
  });
});
