import { mkdtemp, readdir, readFile, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { initKeys, keysIn, kubernetesSecrets, readRoot, signerOf } from "./index.ts";

const OPTIONS = { prefix: "rw", url: "nats://nats.example:4222", nowMs: Date.UTC(2030, 0, 1) };

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-keys-test-"));
});
afterEach(() => rm(directory, { recursive: true }));

describe("initKeys", () => {
  it("makes every file and folder accessible only to its owner", async () => {
    await initKeys(directory, OPTIONS);
    for (const entry of await readdir(directory, { recursive: true, withFileTypes: true })) {
      const { mode } = await stat(join(entry.parentPath, entry.name));
      expect([entry.name, mode & 0o077]).toEqual([entry.name, 0]);
    }
  });

  it("changes nothing while the root keys are offline", async () => {
    await initKeys(directory, OPTIONS);
    await rm(join(directory, "root"), { recursive: true });
    const accounts = () => readFile(join(directory, "nats", "accounts.conf"), "utf8");
    const before = await accounts();
    await expect(initKeys(directory, OPTIONS)).rejects.toThrow("its root keys are offline");
    expect(await accounts()).toBe(before);
    expect(await readRoot(directory)).toBeUndefined();
  });

  it("keeps the operator token, because nats-server refuses to reload a changed one", async () => {
    const read = (file: string) => readFile(join(directory, "nats", file), "utf8");
    const operator = async () => /^operator: .+$/m.exec(await read("accounts.conf"))?.[0];
    await initKeys(directory, OPTIONS);
    const [token, certificate] = [await operator(), await read("server.pem")];
    await initKeys(directory, { ...OPTIONS, nowMs: OPTIONS.nowMs + 60_000 });
    expect(token).toBeDefined();
    expect(await operator()).toBe(token);
    expect(await read("server.pem")).not.toBe(certificate);
  });

  it("keeps every key when run again, and can add another control plane", async () => {
    const first = await initKeys(directory, OPTIONS);
    const user = keysIn(join(directory, "renderer"))().key.publicKey;
    const second = await initKeys(directory, { ...OPTIONS, prefix: "other" });
    expect([...second.planes.keys()]).toEqual(["rw", "other"]);
    expect(second.operator.publicKey).toBe(first.operator.publicKey);
    await initKeys(directory, OPTIONS);
    expect(keysIn(join(directory, "renderer"))().key.publicKey).toBe(user);
    expect((await readRoot(directory))?.planes.get("rw")).toEqual(first.planes.get("rw"));
  });

  it("writes signing keys only to the root and registrar folders", async () => {
    const root = await initKeys(directory, OPTIONS);
    const plane = root.planes.get("rw");
    if (plane === undefined) throw new Error("no control plane");
    const seeds = [root.operator, plane.control.key, signerOf(plane.agents, "agent")];
    const holders = new Set<string>();
    for (const entry of await readdir(directory, { recursive: true, withFileTypes: true })) {
      if (!entry.isFile()) continue;
      const text = await readFile(join(entry.parentPath, entry.name), "utf8");
      if (seeds.some(({ seed }) => text.includes(seed))) holders.add(entry.parentPath);
    }
    expect([...holders].sort()).toEqual(["registrar", "root"].map((name) => join(directory, name)));
  });

  it("yields the same Kubernetes Secrets each time, and none for the root folder", async () => {
    const root = await initKeys(directory, OPTIONS);
    const { items } = await kubernetesSecrets(directory, root);
    const names = items.map(({ metadata }) => metadata.name).sort();
    expect(names).toContain("ringwall-keys-nats");
    expect(names).not.toContain("ringwall-keys-root");
    expect(await kubernetesSecrets(directory, root)).toEqual(
      expect.objectContaining({ items: expect.arrayContaining([...items]) }),
    );
  });
});
