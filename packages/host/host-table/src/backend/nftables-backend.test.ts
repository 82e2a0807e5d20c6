import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { EnforcementMode, Protocol, WorkloadPolicySchema } from "@ringwall/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { compileNftables } from "../table/compile.ts";
import { NftablesBackend } from "./nftables-backend.ts";

/**
 * A fake nft without interactive mode. It saves each script it accepts, and refuses scripts that
 * contain a line of the file `refused`.
 */
const NFT = `
case "$*" in
  *-i) exit 1 ;;
  -f*) cat > script
    if grep -qFf refused script; then echo "Error: refused" >&2; exit 1; fi
    cat script > taken; echo >> count ;;
  -c*) cat > /dev/null ;;
  *) echo "{}" ;;
esac
`;

function policy(first: readonly string[], second: readonly string[]) {
  const rules = { "a/tcp": first, "b/tcp": second };
  return canonical(
    create(WorkloadPolicySchema, {
      mode: EnforcementMode.ENFORCED,
      inboundRules: Object.entries(rules).map(([ruleId, peers]) => ({
        ruleId,
        protocol: Protocol.TCP,
        peerCidrs: [...peers],
      })),
    }),
  );
}

describe("NftablesBackend", () => {
  let directory: string;
  let backend: NftablesBackend;

  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "ringwall-backend-"));
    await writeFile(join(directory, "nft"), `cd ${directory}\n${NFT}`);
    await writeFile(join(directory, "refused"), "nothing yet\n");
    backend = new NftablesBackend({ directory, compile: {}, nft: ["sh", join(directory, "nft")] });
  });

  afterEach(async () => {
    backend.close();
    await rm(directory, { recursive: true });
  });

  it("rolls back the preparatory transaction when nft refuses the main one", async () => {
    const [host, rest] = ["10.1.0.1/32", "10.9.0.1/32"];
    const before = policy([rest], [host]);
    const after = policy([host, rest], []);
    expect(await backend.install(before)).toMatchObject({ ok: true });
    await writeFile(join(directory, "refused"), `${bodyDigest(after)}\n`);
    await expect(backend.install(after, before)).rejects.toThrow("nft rejected the ruleset");
    expect(await readFile(join(directory, "taken"), "utf8")).toBe(compileNftables(before, {}));
    // Three loads: the first policy, the preparatory transaction, and the first policy again.
    expect(await readFile(join(directory, "count"), "utf8")).toBe("\n\n\n");
  });
});
