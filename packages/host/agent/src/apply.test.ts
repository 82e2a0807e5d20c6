import { create } from "@bufbuild/protobuf";
import { AgentError } from "@ringwall/basics";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { EnforcementMode, WorkloadPolicySchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { type ApplyRequest, applyPolicy } from "./apply.ts";
import { MemoryBackend } from "./testing/memory-backend.ts";
import { MemoryStore } from "./testing/memory-store.ts";

const POLICY = canonical(
  create(WorkloadPolicySchema, { version: 1n, mode: EnforcementMode.ENFORCED }),
);
const RECORD = {
  workload: "web-1",
  epoch: 1n,
  digest: bodyDigest(POLICY),
  inputs: undefined,
  policy: POLICY,
};

/** Applies the policy on a host whose backend or store `change` has broken. */
async function applyWith(
  change: (host: { backend: MemoryBackend; store: MemoryStore }) => void,
  more: Pick<ApplyRequest, "keepsEnforcedTable"> = {},
) {
  const host = { backend: new MemoryBackend(), store: new MemoryStore() };
  change(host);
  const order = { record: RECORD, previous: undefined, installed: false, ...more };
  const outcome = await applyPolicy(host.backend, host.store, order);
  return { outcome, installs: host.backend.installs, stored: (await host.store.load()).record };
}

const fullDisk = () => Promise.reject(new AgentError("store-unwritable", "disk full"));
const noMemory = () => Promise.reject(new AgentError("backend-unavailable", "no memory"));

describe("applyPolicy", () => {
  it("installs and stores the policy when nothing fails", async () => {
    const { outcome, stored } = await applyWith(() => undefined);
    expect(outcome).toEqual({ kind: "applied" });
    expect(stored).toBe(RECORD);
  });

  it("installs the policy on a full disk and reports it as unstored", async () => {
    const { outcome, installs } = await applyWith(({ store }) => {
      store.save = fullDisk;
    });
    expect(outcome).toEqual({ kind: "unstored", detail: "disk full" });
    expect(installs).toBe(1);
  });

  it("does not store the policy if the boot ruleset cannot be written", async () => {
    const { outcome, stored } = await applyWith(({ backend }) => {
      Object.assign(backend, { persist: fullDisk });
    });
    expect(outcome.kind).toBe("unstored");
    expect(stored).toBeUndefined();
  });

  it("does not store a policy that failed to install", async () => {
    const { outcome, stored } = await applyWith(({ backend }) => {
      backend.install = noMemory;
    });
    expect(outcome).toEqual({ kind: "failed", detail: "no memory", mayBeInForce: false });
    expect(stored).toBeUndefined();
  });

  it("reports that the policy may be in force if the backend does not respond", async () => {
    const { outcome } = await applyWith(({ backend }) => {
      backend.install = noMemory;
      backend.current = noMemory;
    });
    expect(outcome).toMatchObject({ kind: "failed", mayBeInForce: true });
  });

  it("does not install a stored policy while the backend cannot report what is in force", async () => {
    const { outcome, installs } = await applyWith(
      ({ backend }) => {
        backend.current = noMemory;
      },
      { keepsEnforcedTable: true },
    );
    expect(outcome).toEqual({ kind: "failed", detail: "no memory", mayBeInForce: true });
    expect(installs).toBe(0);
  });
});
