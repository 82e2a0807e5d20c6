import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const MODULE = new URL("./program.mjs", import.meta.url).href;
const { isAtLeast, provide, release } = await import(MODULE);

const folder = mkdtempSync(join(tmpdir(), "ringwall-provide-"));
const archive = packTool("echo tool v2.1.0");
const server = createServer((_, response) => response.end(archive));

beforeAll(() => new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve)));
afterAll(() => server.close());

function packTool(script: string): Buffer {
  mkdirSync(join(folder, "tool-v2/bin"), { recursive: true });
  writeFileSync(join(folder, "tool-v2/bin/tool"), `#!/bin/sh\n${script}\n`);
  chmodSync(join(folder, "tool-v2/bin/tool"), 0o755);
  return execFileSync("tar", ["-cz", "-C", folder, "tool-v2"]);
}

function provideTool(tools: string, sha256: string): Promise<string> {
  const { port } = server.address() as AddressInfo; // A TCP server never returns a path.
  const url = `http://127.0.0.1:${port}/tool-v2.tar.gz`;
  const wanted = {
    wanted: "tool 2 or newer",
    suits: (version: readonly number[]) => isAtLeast(version, [2, 0]),
    places: ["/no/tool"],
    target: join(folder, tools, "tool"),
    sources: [
      release({ version: "2", url, sha256: { [process.arch]: sha256 }, program: "bin/tool" }),
    ],
    byHand: "Install it by hand.",
  };
  return provide(wanted, () => {});
}

describe("a missing tool", () => {
  it("is downloaded from its official release, and only the binary is kept", async () => {
    const path = await provideTool("fetched", hash("sha256", archive));
    expect(execFileSync(path, { encoding: "utf8" })).toBe("tool v2.1.0\n");
    expect(readdirSync(join(folder, "fetched"))).toEqual(["tool"]);
  });

  it("is refused on a checksum mismatch, and the error lists what was tried", async () => {
    const tried = [
      "could not find or download tool 2 or newer:",
      "  - /no/tool: missing, or does not run",
      `  - release 2: checksum is ${hash("sha256", archive)}, must be ${"0".repeat(64)}`,
      "Install it by hand.",
    ];
    await expect(provideTool("refused", "0".repeat(64))).rejects.toThrow(tried.join("\n"));
    expect(readdirSync(join(folder, "refused"))).toEqual([]);
  });
});
