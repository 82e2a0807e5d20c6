import { execFileSync } from "node:child_process";
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { folderSecret, writeSecretFolder } from "@ringwall/keys";
import { parseAddress, planReplacement, writeReplacement } from "@ringwall/server-setup";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { runCli } from "../../testing/index.ts";

/** A NATS seed, or a PEM key. */
const PRIVATE_KEY = /\bS[OAU][A-Z2-7]{56}\b|PRIVATE KEY/;
const [A, B, C, D] = ["127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.5"] as const;

let repo: string;

beforeEach(() => {
  repo = mkdtempSync(join(tmpdir(), "ringwall-repo-"));
  git("init", "-q");
  write("policy.yaml", "kind: Inventory\n");
});

afterEach(() => rmSync(repo, { recursive: true }));

function git(...args: readonly string[]): string {
  const env = { PATH: process.env.PATH, GIT_CONFIG_NOSYSTEM: "1" };
  return execFileSync("git", args, { cwd: repo, env, encoding: "utf8" });
}

function write(path: string, text: string): void {
  mkdirSync(dirname(join(repo, path)), { recursive: true });
  writeFileSync(join(repo, path), text);
}

function read(path: string): string {
  return readFileSync(join(repo, path), "utf8");
}

/** Runs a command whose paths, written `./…`, are in the repo. */
async function ringwall(line: string): Promise<void> {
  const args = line.split(" ").map((word) => (word.startsWith("./") ? join(repo, word) : word));
  const { code, output } = await runCli(args);
  expect(code, output).toBe(0);
}

async function writeEveryKindOfFolder(): Promise<void> {
  await ringwall("keys init ./keys");
  await ringwall(`server init --url ${A} --no-systemd --dir ./single`);
  await ringwall(`server init --cluster ${A},${B},${C} --no-systemd --dir ./cluster`);
  // `server replace` itself needs the running servers.
  const plan = await planReplacement(join(repo, "cluster"), parseAddress(A), parseAddress(D));
  await writeReplacement(plan, async () => ({ natsServer: "/bin/true", systemd: undefined }));
  await ringwall("operator add bob --role viewer --keys ./keys --out ./keys/bob");
}

/** Runs `git add -A`. Returns the staged files, and those of them that hold a private key. */
function stage(): { readonly files: string[]; readonly keys: string[] } {
  git("read-tree", "--empty");
  git("add", "-A");
  const files = git("ls-files", "-z").split("\0").filter(Boolean);
  // For a checkout in /tmp, a server's folder gets a copy of nats-server, whose code has such text.
  const texts = files.filter((path) => !path.endsWith("/bin/nats-server"));
  return { files, keys: texts.filter((path) => PRIVATE_KEY.test(read(path))) };
}

describe("git add -A in a policy repo", { timeout: 120_000 }, () => {
  it("stages no private key that a command has written", async () => {
    await writeEveryKindOfFolder();
    await ringwall("keys rotate role ./keys renderer");
    await ringwall("operator add alice --role viewer --keys ./keys --out ./alice");
    // As `kubernetes connect` and `export-keys` do.
    const { data } = await folderSecret(join(repo, "keys"), "root");
    await writeSecretFolder(join(repo, "exported/root"), data, `nats://${A}`);
    expect(stage()).toEqual({ files: expect.arrayContaining(["policy.yaml"]), keys: [] });
    for (const folder of ["keys/root", "alice", "single", `cluster/${D}`, "exported/root"])
      expect(read(`${folder}/.gitignore`), folder).toBe("*\n");
  });

  it("stages no key of older folders after `keys init`", async () => {
    await writeEveryKindOfFolder();
    for (const path of globSync("**/.gitignore", { cwd: repo })) rmSync(join(repo, path));
    expect(stage().keys).not.toEqual([]);
    for (const keys of ["keys", "single/keys", "cluster/keys"])
      await ringwall(`keys init ./${keys}`);
    expect(stage().keys).toEqual([]);
    expect(read("keys/root/.gitignore")).toBe("*\n");
  });

  it("still stages the user's files beside the keys, and keeps the user's rules", async () => {
    write(".gitignore", "*.log");
    write("admin/rules.yaml", "kind: Ruleset\n");
    for (let run = 0; run < 2; run += 1) {
      await ringwall("keys init ./");
      await ringwall("operator add alice --role viewer --keys ./ --out ./");
    }
    write("later.yaml", "kind: Ruleset\n");
    const own = [".gitignore", "admin/rules.yaml", "later.yaml", "policy.yaml"];
    expect(stage()).toEqual({ files: expect.arrayContaining(own), keys: [] });
    expect(read(".gitignore")).toBe("*.log\n/ca.pem\n/context.json\n/control.creds\n");
  });
});
