import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import {
  initKeys,
  KeyPair,
  type RoleName,
  type Root,
  readSigners,
  readToken,
  withRotatedKey,
  writeKeys,
} from "./index.ts";

const OPTIONS = { prefix: "rw", url: "nats://nats.example:4222", nowMs: Date.UTC(2030, 0, 1) };

let directory: string;
let root: Root;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-keys-test-"));
  root = await initKeys(directory, OPTIONS);
});
afterEach(() => rm(directory, { recursive: true }));

/** Returns the public signing keys of a role, newest last. */
function keysOf({ planes }: Root, role: RoleName): string[] {
  const plane = planes.get("rw");
  const signers = [...(plane?.control.signers ?? []), ...(plane?.agents.signers ?? [])];
  return signers.filter((each) => each.role === role).map(({ key }) => key.publicKey);
}

describe("rotating a role's key", () => {
  it("keeps a service's previous key valid until the next rotation", () => {
    const [first] = keysOf(root, "renderer");
    const once = withRotatedKey(root, "rw", "renderer", false);
    expect(keysOf(once, "renderer")).toEqual([first, expect.any(String)]);
    const twice = withRotatedKey(once, "rw", "renderer", false);
    expect(keysOf(twice, "renderer")).toHaveLength(2);
    expect(keysOf(twice, "renderer")).not.toContain(first);
  });

  it("keeps all previous agent keys for offline hosts, unless the key was stolen", () => {
    const [first] = keysOf(root, "agent");
    let rotated = root;
    for (let count = 0; count < 12; count += 1)
      rotated = withRotatedKey(rotated, "rw", "agent", false);
    expect(keysOf(rotated, "agent")).toContain(first);
    expect(keysOf(withRotatedKey(rotated, "rw", "agent", true), "agent")).toHaveLength(1);
  });
});

describe("a registrar whose keys were rotated", () => {
  it("signs hosts with the new key without a restart", async () => {
    const signers = readSigners(join(directory, "registrar"));
    const host = KeyPair.create("user").publicKey;
    const issuer = () =>
      readToken(signers.sign("agent", host, { name: "web-1", nowMs: OPTIONS.nowMs }), 0).iss;
    const former = issuer();
    await writeKeys(directory, withRotatedKey(root, "rw", "agent", false), OPTIONS);
    await initKeys(directory, OPTIONS);
    expect(issuer()).not.toBe(former);
  });
});
