import { spawnSync } from "node:child_process";
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { natsServerBinary } from "@ringwall/testkit";
import { describe, expect, it } from "vitest";

const RUN = fileURLToPath(new URL("./run.ts", import.meta.url));

describe("a chaos run", () => {
  it("exits with the reason when one server of a cluster does not start", async () => {
    await using folder = await mkdtempDisposable(join(tmpdir(), "ringwall-chaos-run-"));
    const server = join(folder.path, "nats-server");
    const script = [
      "#!/bin/sh",
      `if [ "$1" = -c ] && mkdir "${folder.path}/first" 2>/dev/null; then`,
      "  echo 'the first one fails' >&2; exit 1",
      "fi",
      `exec "${natsServerBinary()}" "$@"`,
    ];
    await writeFile(server, script.join("\n"), { mode: 0o755 });
    const run = spawnSync(process.execPath, [RUN, "--size", "ci", "--only", "cluster"], {
      env: { ...process.env, RINGWALL_NATS_SERVER: server },
      encoding: "utf8",
      timeout: 60_000,
    });
    expect(run.status).toBe(1);
    expect(run.stdout).toContain("did not start: the first one fails");
    expect(run.stdout).toContain("0 passed, 1 failed");
  });
});
