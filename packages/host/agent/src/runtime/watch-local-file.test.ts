import { link, mkdtemp, realpath, rename, rm, symlink, writeFile } from "node:fs/promises";
import { platform } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { watchLocalFile } from "./watch-local-file.ts";

async function createFile(): Promise<string> {
  // The temporary directory may be on a file system that is not watched.
  const directory = await realpath(await mkdtemp("/dev/shm/ringwall-watch-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const path = join(directory, "file");
  await writeFile(path, "old");
  await link(path, `${path}.link`);
  await writeFile(`${path}.new`, "new");
  return path;
}

describe.runIf(platform() === "linux")("watchLocalFile", () => {
  it.each([
    ["a write", (path: string) => writeFile(path, "new")],
    ["a write through a hard link", (path: string) => writeFile(`${path}.link`, "new")],
    ["a replacement", (path: string) => rename(`${path}.new`, path)],
    ["a removal", (path: string) => rm(path)],
  ])("reports %s", async (_, change) => {
    const path = await createFile();
    const reported = Promise.withResolvers<void>();
    const unwatch = await watchLocalFile(path, () => reported.resolve());
    expect(unwatch).toBeDefined();
    await change(path);
    await reported.promise.finally(unwatch);
  });

  it("declines a symbolic link, a missing file and a file system without events", async () => {
    const path = await createFile();
    await symlink(path, `${path}.symbolic`);
    for (const each of [`${path}.symbolic`, `${path}.missing`, "/proc/version"])
      expect(await watchLocalFile(each, () => undefined), each).toBeUndefined();
  });
});
