import { existsSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { KernelSupport } from "../kernel/kernel-support.ts";
import { scriptCommands } from "../table/commands.ts";
import { NftLoader } from "./nftables-loader.ts";

/** A fake `nft -i` that works on a script until the file `done` appears. */
const NFT = `while read -r line; do
  case $line in
    end_of_answer*) printf 'Error: syntax error\\n%s\\n^\\n' "$line" >&2 ;;
    ?*) : > began; until [ -e done ]; do sleep 0.02; done ;;
  esac
done`;

const ELEMENT = "add element inet t s { 192.0.2.1 }\n";

/** Runs a script for which nft needs 30 s. */
async function runSlowly(script: string) {
  using directory = mkdtempDisposableSync(join(tmpdir(), "ringwall-nft-"));
  const nft = ["sh", "-c", NFT, "nft"];
  const loader = new NftLoader(nft, "inet t", directory.path, new KernelSupport(nft));
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => {
    loader.close();
    vi.useRealTimers();
  });
  const answer = loader.run(scriptCommands(script)).catch((error: Error) => error.message);
  while (!existsSync(join(directory.path, "began"))) await setImmediate();
  vi.advanceTimersByTime(30_000);
  writeFileSync(join(directory.path, "done"), "");
  return await answer;
}

it("gives up on a change of one element that takes 30 s", async () => {
  expect(await runSlowly(ELEMENT)).toContain("timed out");
});

it("waits 30 s for a transaction that deletes thousands of sets", async () => {
  const deletions = Array.from({ length: 2160 }, (_, index) => `delete set inet t s${index}\n`);
  expect(await runSlowly(deletions.join("") + ELEMENT)).toEqual({ ok: true, errorText: "" });
});
