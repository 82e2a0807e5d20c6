import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { runCli } from "../../testing/index.ts";

const POD = { kind: "Pod", metadata: { name: "web", namespace: "shop", uid: "1" } };

const networkPolicy = (rule: object) => ({
  ...POD,
  kind: "NetworkPolicy",
  spec: { ingress: [rule] },
});

let directory: string;
let stderr: string;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-import-"));
});

afterEach(async () => {
  await rm(directory, { recursive: true });
});

/** Imports one document and returns the exit code. Connecting to a control plane fails. */
async function imported(document: unknown, ...options: readonly string[]): Promise<number> {
  const file = join(directory, "pods.json");
  await writeFile(file, JSON.stringify(document));
  const result = await runCli(["import", "kubernetes", "-f", file, ...options]);
  stderr = result.stderr;
  return result.code;
}

describe("ringwall import kubernetes", () => {
  it("refuses --prune when the files contain no pods", async () => {
    expect(await imported({ kind: "List", items: [] }, "--prune")).toBe(6);
    expect(stderr).toContain("the files contain no running pods");
  });

  it("refuses --prune when an object cannot be read", async () => {
    expect(await imported({ kind: "List", items: [POD, []] }, "--prune")).toBe(6);
    expect(stderr).toContain("1 objects in the files can't be read");
  });

  it("refuses a document that is not a Kubernetes object", async () => {
    expect(await imported([POD])).toBe(3);
    expect(stderr).toContain("kubectl get pods,svc -A -o json");
  });

  it("warns about an inexact policy with --policies, and refuses it with --strict", async () => {
    const policy = networkPolicy({ ports: [{ protocol: "QUIC" }] });
    expect(await imported(policy, "--policies")).toBe(0);
    expect(stderr).toContain('NetworkPolicy shop/web: ingress[0]: invalid protocol: "QUIC"');
    expect(stderr).toContain("Repeat the import when:");
    expect(await imported(policy, "--policies", "--strict")).toBe(3);
  });

  it("refuses --policies when a selector needs namespaces that the files lack", async () => {
    const policy = networkPolicy({ from: [{ namespaceSelector: { matchLabels: { a: "b" } } }] });
    expect(await imported(policy, "--policies")).toBe(3);
    expect(stderr).toContain("lacks these namespaces: shop");
  });

  it("refuses --policies with --prune", async () => {
    expect(await imported(POD, "--policies", "--prune")).toBe(2);
  });

  it("accepts a valid List with --prune --dry-run", async () => {
    expect(await imported({ kind: "List", items: [POD] }, "--prune", "--dry-run")).toBe(0);
  });
});
