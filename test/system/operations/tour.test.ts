import { execFileSync } from "node:child_process";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { unpackRelease } from "../../release/compatibility/released-agent/unpack-release.ts";
import { startRelease } from "../../release/compatibility/stored-state/release.ts";
import { readExamples } from "../../release/containers/documented.ts";
import { commandBlocks } from "../../support/docs/commands.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { ScratchCheckout } from "./scratch-checkout.ts";

const COMPOSE_CLI = "docker compose run --rm ringwall";
const QUICKSTART = "docs/quickstart.md";
const OLD_SHOP = join(ROOT, "test/release/compatibility/released-agent/e813421-shop.tar.gz");

/** The README's tour without its probes and calls, which need a kernel. */
const TOUR = readExamples("tour")
  .filter(({ command }) => command.startsWith(COMPOSE_CLI))
  .map(({ command }) => command.replace(COMPOSE_CLI, "ringwall"));

describe.each([
  { store: "a new store", isOld: false },
  { store: "a store of 0.3.2", isOld: true },
])("npm start on $store", { timeout: 300_000 }, ({ isOld }) => {
  let checkout: ScratchCheckout;
  let oldHistory: object;

  async function writeOldStore(stateDir: string): Promise<void> {
    await using cleanup = new AsyncDisposableStack();
    const root = await unpackRelease("e813421");
    cleanup.defer(() => rm(root, { recursive: true, force: true }));
    execFileSync("tar", ["-xzf", OLD_SHOP, "-C", root]);
    const shop = join(root, "examples/shop");
    const release = cleanup.use(await startRelease(root, stateDir, {}, shop));
    oldHistory = await release.read("history");
  }

  async function run(page: string, commands: readonly string[]): Promise<string> {
    const { code, said } = await checkout.run({ page, text: commands.join("\n") });
    expect(code, said).toBe(0);
    return said;
  }

  beforeAll(async () => {
    checkout = await ScratchCheckout.start(isOld ? writeOldStore : undefined);
  }, 600_000);

  afterAll(() => checkout?.[Symbol.asyncDispose]());

  // documented-commands.test.ts runs the quickstart on a new store.
  if (isOld) {
    it("keeps the history, and runs the quickstart", async () => {
      expect(JSON.parse(await run(QUICKSTART, ["ringwall history --json"]))).toMatchObject(
        oldHistory,
      );
      const blocks = commandBlocks().filter(
        ({ page, text }) => page === QUICKSTART && text.startsWith("npx ringwall "),
      );
      const output = await run(
        QUICKSTART,
        blocks.map(({ text }) => text.replaceAll("npx ", "")),
      );
      for (const line of [
        /converged: 1 agent /,
        /^DENIED/m,
        /^opens 1/m,
        /^ALLOWED {2}bastion-1 → db-1/m,
      ])
        expect(output).toMatch(line);
    });
  }

  it("runs the README's tour", async () => {
    // The tour changes the rules of this role, which the shop lacks. cache-1 is enforced.
    await run("README.md", ["ringwall label cache-1 role=db --override tour"]);
    const output = await run("README.md", TOUR);
    expect(output).toMatch(/role=api.* → .*tcp\/6432/);
    expect(output).toMatch(/^pulled (\d+) of \1 units/m);
    expect(output).toMatch(/^0 added, 0 changed, 0 removed, \d+ same, 0 unmanaged/m);
    expect(output).toMatch(/^converged: 1 agent /m);
    expect(output).toMatch(/^cache-1 +\d+→\d+ .* SYNCED$/m);
  });
});
