import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { Checkout } from "./checkout.ts";

it("lets the process end at once on a machine without Git", async () => {
  const module = new URL("./checkout.ts", import.meta.url).href;
  const script = `const { Checkout } = await import(${JSON.stringify(module)});
    console.log(await Checkout.of(["."]));`;
  const args = ["--input-type=module", "--eval", script];
  const options = { env: { PATH: "" }, timeout: 30_000 };
  const { stdout } = await promisify(execFile)(process.execPath, args, options);
  expect(stdout).toBe("undefined\n");
});

describe("a Git command that times out", () => {
  let folder = "";

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "ringwall-checkout-"));
    const git = (...args: string[]) => promisify(execFile)("git", ["-C", folder, ...args]);
    const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
    await git("init");
    await git(...author, "commit", "--allow-empty", "--no-gpg-sign", "--message", "Start");
    await writeFile(join(folder, "uncommitted.yaml"), "");
  });
  afterEach(() => vi.restoreAllMocks());
  afterAll(() => rm(folder, { recursive: true, force: true }));

  /** Makes the nth Git command from now on time out. */
  function timeOut(nth: number): void {
    let commands = 0;
    vi.spyOn(AbortSignal, "timeout").mockImplementation(() => {
      commands += 1;
      return commands === nth ? AbortSignal.abort() : new AbortController().signal;
    });
  }

  it.each([
    ["finding the repository", 1],
    ["reading HEAD", 2],
  ])("is an error while %s", async (_step, nth) => {
    timeOut(nth);
    await expect(Checkout.of([folder])).rejects.toThrow("git did not finish within 60 s");
  });

  it("does not make a dirty checkout look clean", async () => {
    timeOut(3);
    expect((await Checkout.of([folder]))?.revision).toMatch(/^[0-9a-f]+-dirty$/);
  });
});
