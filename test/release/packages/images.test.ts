import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";

interface Compose {
  readonly services: Record<string, { readonly image: string; readonly pull_policy?: string }>;
}

function read(path: string): string {
  return readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");
}

const compose: Compose = parse(read("deploy/docker-compose.yml"), { merge: true });

describe("container images", () => {
  it("Compose does not pull the Ringwall image by default", { tags: "core" }, () => {
    const own = Object.values(compose.services).filter(({ image }) => image.includes("ringwall"));
    expect(own.length).toBeGreaterThan(0);
    for (const service of own) expect(service.pull_policy).toMatch(/:-never}$/);
  });

  it.each(["update", "install"])(
    "the image build fails when apt-get %s fails",
    { tags: "core" },
    (verb) => {
      const instructions = read("deploy/Dockerfile").replaceAll("\\\n", "");
      const command = /^RUN (.*apt-get.*)$/m.exec(instructions)?.[1] ?? "";
      // PATH holds only these two stubs, so the command changes nothing on this machine.
      const bin = mkdtempSync(join(tmpdir(), "ringwall-image-"));
      onTestFinished(() => rmSync(bin, { recursive: true }));
      const stub = (name: string, script: string) =>
        writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
      stub("apt-get", `[ "$1" != ${verb} ] || exit 100`);
      stub("rm", "exit 0");
      expect(spawnSync("/bin/sh", ["-c", command], { env: { PATH: bin } }).status).toBe(100);
    },
  );
});
