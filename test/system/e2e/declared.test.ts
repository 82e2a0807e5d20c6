import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { runOvertaken } from "../../support/chaos/overtaken-command.ts";
import { cleanEnvironment, MAIN, NODE } from "../../support/cli/command.ts";
import { DevProcess } from "../../support/cli/dev-process.ts";
import { HeldProxy } from "../../support/cli/held-proxy.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { chained } from "../../support/vitest/chained.ts";

interface PlanDocument {
  readonly live: string;
  readonly hasChanges: boolean;
  readonly counts: Readonly<Record<string, number>>;
  readonly drift: readonly { readonly path: string; readonly overwritten: boolean }[];
  readonly planSha256: string;
}

interface ApplyDocument {
  readonly unchanged: boolean;
}

interface HistoryDocument {
  readonly commits: readonly { readonly sequence: number; readonly message: string }[];
}

interface ErrorDocument {
  readonly error: {
    readonly exitCode: number;
    readonly conflict?: { readonly author: string; readonly message: string };
  };
}

const SERVICE = "gateways/shop/resources/policy/service/ssh/service.yaml";
const CART = "gateways/shop/resources/policy/inventory/cart-1/inventory.yaml";

describe("a declared repo", { timeout: 600_000 }, () => {
  chained();

  let root: string;
  let repo: string;
  let port: number;
  let dev: DevProcess;

  beforeAll(async () => {
    root = await mkdtemp(join(tmpdir(), "ringwall-declared-"));
    repo = join(root, "repo");
    await cp(join(ROOT, "examples/shop"), repo, { recursive: true });
    git("init", "-q");
    commitAll("the shop");
    port = await freePort();
    dev = new DevProcess(join(root, "state"), port);
    await dev.synced();
  });

  afterAll(async () => {
    await dev.stop();
    await rm(root, { recursive: true, force: true });
  });

  function git(...args: readonly string[]): string {
    const identity = ["-c", "user.name=test", "-c", "user.email=test@localhost"];
    return execFileSync("git", [...identity, ...args], { cwd: repo, encoding: "utf8" });
  }

  function commitAll(message: string): void {
    git("add", "-A");
    git("commit", "-qm", message);
  }

  const at = (...args: readonly string[]) => [...args, "--env", "prod", "--repo", repo];
  const plan = () => dev.read<PlanDocument>(...at("plan"));

  async function edit(file: string, change: (text: string) => string): Promise<void> {
    await writeFile(join(repo, file), change(await readFile(join(repo, file), "utf8")));
  }

  async function head(): Promise<HistoryDocument["commits"][number]> {
    const { commits } = await dev.read<HistoryDocument>("history");
    if (commits[0] === undefined) throw new Error("no commit");
    return commits[0];
  }

  it("matches the control plane, and takes ownership on apply", async () => {
    expect(await plan()).toMatchObject({ hasChanges: false, counts: { unmanaged: 0 } });
    expect((await dev.run(...at("verify"))).code).toBe(6);
    await dev.read(...at("apply"), "-m", "take over");
    expect((await dev.run(...at("verify"))).code).toBe(0);
    expect((await dev.run(...at("plan"), "--check")).code).toBe(0);
    expect(await head()).toMatchObject({ message: "take over" });
  });

  it("is refused by a control plane of another environment", async () => {
    const outcome = await dev.run("plan", "--env", "staging", "--repo", repo);
    expect(outcome).toMatchObject({ code: 6, stderr: expect.stringContaining('"prod"') });
  });

  it("drifts after a live edit, and pull imports exactly that edit", async () => {
    await dev.read("label", "cart-1", "tier=seven");
    const checked = await dev.run("--json", ...at("plan"), "--check");
    expect(checked.code).toBe(1);
    expect(JSON.parse(checked.stdout)).toMatchObject({
      hasChanges: true,
      counts: { changed: 1 },
      drift: [{ path: "core/policy/inventory/cart-1/inventory.yaml", overwritten: true }],
    });
    const refused = await dev.run(...at("apply"));
    expect(refused).toMatchObject({ code: 6, stderr: expect.stringContaining("--allow-drift") });
    expect((await dev.run(...at("pull"))).code).toBe(2);

    await dev.read(...at("pull"), "--yes");

    expect(git("status", "--porcelain").trim()).toBe(`M ${CART}`);
    const diff = git("diff", "-U0", "--", CART)
      .split("\n")
      .filter((line) => /^[+-][^+-]/.test(line));
    expect(diff).toEqual(["+labels:", "+  tier: seven"]);
    await dev.read(...at("pull"), "--yes");
    expect(
      git("diff", "-U0", "--", CART)
        .split("\n")
        .filter((line) => /^[+-][^+-]/.test(line)),
    ).toEqual(diff);
    expect(await plan()).toMatchObject({ hasChanges: false, drift: [] });
    await dev.read(...at("apply"));
    expect((await dev.run(...at("plan"), "--check")).code).toBe(0);
    commitAll("take the label over");
  });

  it("reports a conflict to the slower of two concurrent applies, and can be applied again", async () => {
    await edit(SERVICE, (text) => `${text}\n# first\n`);
    const slow = [...dev.reach, "--json", ...at("apply")];
    const { code, stdout, output } = await runOvertaken(slow, async () => {
      await edit(SERVICE, (text) => `${text}# second\n`);
      await dev.read(...at("apply"), "-m", "was first");
    });
    expect(code, output).toBe(6);
    const document: ErrorDocument = JSON.parse(stdout);
    expect(document.error.conflict).toMatchObject({ author: "admin", message: "was first" });
    expect(await plan()).toMatchObject({ hasChanges: false });
    await edit(SERVICE, (text) => `${text}# third\n`);
    await dev.read(...at("apply"));
    expect(await plan()).toMatchObject({ hasChanges: false });
    commitAll("comments");
  });

  it("is applied atomically when the CLI is killed at each of ten points", async () => {
    const seen = new Set<boolean>();
    let { live } = await plan();
    for (let point = 1; point <= 10; point += 1) {
      await edit(SERVICE, (text) => `${text}# point ${point}\n`);
      let requests = 0;
      let kill = (): void => undefined;
      await using proxy = await HeldProxy.start(port, dev.serverKeys, () => {
        requests += 1;
        if (requests < Math.ceil(point / 2)) return "pass";
        const isSent = point % 2 === 0;
        setTimeout(() => kill(), isSent ? 15 : 0);
        return isSent ? "pass" : "drop";
      });
      const args = [MAIN, ...dev.reach, "--nats-url", proxy.url, "--json", ...at("apply")];
      const child = spawn(NODE, args, { cwd: ROOT, env: cleanEnvironment(), stdio: "ignore" });
      kill = () => child.kill("SIGKILL");
      await once(child, "close");
      const after = await dev.read<PlanDocument & ApplyDocument>(...at("apply"));
      if (after.unchanged) expect(after.live).not.toBe(live);
      else expect(after).toMatchObject({ live, counts: { added: 0, changed: 1, removed: 0 } });
      seen.add(after.unchanged);
      ({ live } = await plan());
    }
    expect(seen).toContain(false);
  });

  it("is rolled back to an earlier commit, and every agent converges", async () => {
    const { commits } = await dev.read<HistoryDocument>("history");
    const first = commits.at(-1);
    const shown = await dev.run("rollback", "--to", String(first?.sequence));
    expect(shown).toMatchObject({ code: 2, stdout: expect.stringContaining("cart-1") });
    await dev.read("rollback", "--to", String(first?.sequence), "--yes", "--wait=30");
    await dev.synced();
    expect((await plan()).counts).toMatchObject({ changed: 2, added: 0, removed: 0 });
    expect((await dev.run(...at("apply"))).code).toBe(6);
    await dev.read(...at("apply"), "--allow-drift", "it was right", "--wait=30");
    expect(await plan()).toMatchObject({ hasChanges: false });
  });
});
