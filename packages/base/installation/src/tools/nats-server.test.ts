import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { download } from "./download.mjs";
import { NATS_SERVER_VERSION, providePinnedNatsServerIn } from "./nats-server.mjs";

vi.mock("./download.mjs");

const OLDER = "2.14.6";
let folder: string;
let requested: string[];
let messages: string[];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "ringwall-nats-"));
  requested = [];
  messages = [];
  // Both downloads fail without leaving the process: apt-get is not on PATH, and `download` is a stub.
  vi.stubEnv("PATH", folder);
  vi.mocked(download).mockImplementation(async (url: string) => {
    requested.push(url);
    throw new Error("HTTP 503");
  });
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

function install(directory: "bin" | "tools", version: string): string {
  mkdirSync(join(folder, directory));
  const path = join(folder, directory, "nats-server");
  writeFileSync(path, `#!/bin/sh\necho nats-server: v${version}\n`, { mode: 0o755 });
  return path;
}

function provide(named?: string) {
  const environment = { PATH: join(folder, "bin"), RINGWALL_NATS_SERVER: named };
  return providePinnedNatsServerIn(join(folder, "tools"), environment, (text) =>
    messages.push(text),
  );
}

describe("the nats-server of a release", () => {
  it.each([OLDER, "2.99.0"])("is the pinned one, although PATH has %s", async (other) => {
    install("bin", other);
    const path = install("tools", NATS_SERVER_VERSION);
    expect(await provide()).toEqual({ path, version: NATS_SERVER_VERSION });
    expect(requested).toEqual([]);
  });

  it("is another version only after the download of the pinned one has failed", async () => {
    const path = install("tools", OLDER);
    expect(await provide()).toEqual({ path, version: OLDER });
    expect(requested).toEqual([expect.stringContaining(`/v${NATS_SERVER_VERSION}/`)]);
    expect(messages.join("\n")).toContain(`release ${NATS_SERVER_VERSION}: HTTP 503`);
  });

  it("is the one that RINGWALL_NATS_SERVER names", async () => {
    install("tools", NATS_SERVER_VERSION);
    const path = install("bin", OLDER);
    expect(await provide(path)).toEqual({ path, version: OLDER });
  });
});
