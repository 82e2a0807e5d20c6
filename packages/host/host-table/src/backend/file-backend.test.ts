import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { REFUSAL_CONFIRM_MS } from "@ringwall/nftables";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { EnforcementMode, Protocol, WorkloadPolicySchema } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { FileBackend } from "./file-backend.ts";
import { nftChecker } from "./nft-check.ts";

let directory: string;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-file-"));
});

afterEach(async () => {
  await rm(directory, { recursive: true });
});

function policy(...peers: string[]) {
  return canonical(
    create(WorkloadPolicySchema, {
      mode: EnforcementMode.ENFORCED,
      inboundRules: [{ ruleId: "r/tcp", peerCidrs: peers, protocol: Protocol.TCP }],
    }),
  );
}

function backend(binary?: string): FileBackend {
  return new FileBackend({
    path: join(directory, "ringwall.nft"),
    compile: {},
    ...(binary === undefined ? {} : { checker: nftChecker(binary) }),
  });
}

describe("FileBackend", () => {
  it("writes the nft script and the result of the check to files", async () => {
    const files = backend(join(directory, "no-such-nft"));
    expect((await files.check(policy("10.0.0.1/32"))).ok).toBe(true);
    await files.install(policy("10.0.0.1/32"));
    const script = await readFile(join(directory, "ringwall.nft"), "utf8");
    expect(script).toContain("10.0.0.1");
    expect(await readFile(join(directory, "ringwall.nft.check"), "utf8")).toContain("not checked");
    expect(await files.current()).toMatchObject({ digest: bodyDigest(policy("10.0.0.1/32")) });
  });

  it("refuses a policy that does not compile and leaves the file unchanged", async () => {
    const files = backend();
    await files.install(policy("10.0.0.1/32"));
    const result = await files.check(policy("not an address"));
    expect(result).toEqual({
      ok: false,
      detail: 'peer "not an address" of rule "r/tcp" is not a CIDR',
    });
    expect(await files.current()).toMatchObject({ digest: bodyDigest(policy("10.0.0.1/32")) });
  });

  it("returns nft's error output once nft has refused the same script twice", async () => {
    const nft = join(directory, "nft");
    const script = "#!/bin/sh\n! grep -q 10.0.0.1 || { echo 'Error: no' >&2; exit 1; }\n";
    await writeFile(nft, script, { mode: 0o755 });
    const files = backend(nft);
    await expect(files.check(policy("10.0.0.1/32"))).rejects.toThrow("Error: no");
    const laterMs = performance.now() + REFUSAL_CONFIRM_MS;
    vi.spyOn(performance, "now").mockImplementation(() => laterMs);
    const result = await files.check(policy("10.0.0.1/32"));
    vi.restoreAllMocks();
    expect(result).toEqual({ ok: false, detail: "Error: no" });
  });

  it("repairs a modified file and counts the repair", async () => {
    const files = backend();
    await files.install(policy("10.0.0.1/32"));
    expect((await files.repairDrift(policy("10.0.0.1/32"))).repaired).toBe(0);
    await writeFile(join(directory, "ringwall.nft"), "flush ruleset\n");
    expect((await files.repairDrift(policy("10.0.0.1/32"))).repaired).toBe(1);
    expect((await files.repairDrift(policy("10.0.0.1/32"))).repaired).toBe(0);
  });

  it("has no current policy after remove()", async () => {
    const files = backend();
    await files.install(policy("10.0.0.1/32"));
    await files.remove();
    expect(await files.current()).toBeUndefined();
  });
});
