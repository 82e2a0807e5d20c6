import { Readable } from "node:stream";
import { expect, it } from "vitest";
import { runCli } from "../../../testing/index.ts";

function lintPeer(peer: string, ...options: readonly string[]) {
  const rules = [{ peers: [peer], ports: [1] }];
  const text = JSON.stringify({ kind: "Ruleset", name: "a", scope: "role=a", rules });
  return runCli(["lint", "-", ...options], { stdin: Readable.from([text]) });
}

it.each(["v.", "v "])("shortens a huge peer of %j, and keeps the cause", async (part) => {
  for (const options of [[], ["--json"]]) {
    const { code, output } = await lintPeer(part.repeat(50_000), ...options);
    expect(output).toContain("is not a selector or a network");
    expect(output.length).toBeLessThan(2_000);
    expect(code).toBe(3);
  }
});

it("shortens a huge option", async () => {
  const { output } = await lintPeer("a=b", `--${"x".repeat(10_000)}`);
  expect(output).toContain("unknown option");
  expect(output.length).toBeLessThan(2_000);
});

it.each([
  [`k=${"a".repeat(64)}`, "a label value has at most 63 bytes"],
  [`${"k".repeat(64)}=a`, "a label key has at most 63 bytes"],
])("names the limit that %s exceeds", async (peer, message) => {
  expect((await lintPeer(peer)).stderr).toContain(message);
});
