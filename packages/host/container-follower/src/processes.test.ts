import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { findContainerProcesses } from "./processes.ts";

test("finds rootful engines, and the users of rootless containers", () => {
  const root = mkdtempSync(join(tmpdir(), "processes-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const processes = [
    ["dockerd", 0, ""],
    ["conmon", 0, "--exit-command crio"],
    ["conmon", 1000, "--exit-command podman"],
    ["containerd-shim", 1001, ""],
    ["dockerd", 1002, ""],
  ] as const;
  for (const [pid, [comm, uid, cmdline]] of processes.entries()) {
    mkdirSync(`${root}/proc/${pid}`, { recursive: true });
    for (const [file, text] of Object.entries({ comm, cmdline, status: `Uid:\t${uid}\t${uid}` })) {
      writeFileSync(`${root}/proc/${pid}/${file}`, `${text}\n`);
    }
  }
  mkdirSync(`${root}/etc`);
  writeFileSync(`${root}/etc/passwd`, "ada:x:1000:1000::/home/ada:/bin/sh\n");
  expect(findContainerProcesses(root)).toEqual({
    engines: ["Docker"],
    rootlessUsers: ["ada", "uid 1001"],
  });
});
