import { mkdir, mkdtemp, open, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { commitFile, prepareFile, removeFile, replaceFile } from "./durable-file.ts";

let directory: string;
let path: string;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-durable-"));
  path = join(directory, "policy");
});

afterEach(() => rm(directory, { recursive: true, force: true }));

/** Returns the text of each file in the directory, by name. */
async function contents(): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for (const name of await readdir(directory))
    files[name] = await readFile(join(directory, name), "utf8");
  return files;
}

describe("replaceFile", () => {
  it("creates the file and its missing folders for the owner alone", async () => {
    const folder = join(directory, "state", "guests");
    await replaceFile(join(folder, "policy"), Buffer.from("new"));
    expect(await readdir(folder)).toEqual(["policy"]);
    expect((await stat(join(folder, "policy"))).mode & 0o777).toBe(0o600);
    expect((await stat(folder)).mode & 0o777).toBe(0o700);
  });

  it("never writes into the old file, so a reader that has it open sees it whole", async () => {
    await writeFile(path, "the old content");
    await using reader = await open(path);
    await replaceFile(path, Buffer.from("new"));
    expect(await reader.readFile("utf8")).toBe("the old content");
    expect(await contents()).toEqual({ policy: "new" });
  });

  it("overwrites the longer temporary file that a crash has left", async () => {
    await writeFile(`${path}.tmp`, "half of something long");
    await replaceFile(path, Buffer.from("new"));
    expect(await contents()).toEqual({ policy: "new" });
  });

  it("fails and keeps the old content if the temporary file cannot be created", async () => {
    await writeFile(path, "old");
    await mkdir(`${path}.tmp`);
    await expect(replaceFile(path, Buffer.from("new"))).rejects.toMatchObject({ code: "EISDIR" });
    expect(await readFile(path, "utf8")).toBe("old");
  });
});

describe("prepareFile and commitFile", () => {
  async function commit(text: string): Promise<void> {
    await prepareFile(path, Buffer.from(text));
    await commitFile(path, join(directory, "previous"));
  }

  it("change the file only at the commit", async () => {
    await writeFile(path, "old");
    await prepareFile(path, Buffer.from("new"));
    expect(await readFile(path, "utf8")).toBe("old");
    await commitFile(path);
    expect(await contents()).toEqual({ policy: "new" });
  });

  it("keep the last content under another name, once there is one", async () => {
    await commit("first");
    expect(await contents()).toEqual({ policy: "first" });
    await commit("second");
    await commit("third");
    expect(await contents()).toEqual({ policy: "third", previous: "second" });
  });

  it("keep the last content although a crash has left an older link", async () => {
    await commit("first");
    await writeFile(join(directory, "previous.tmp"), "older");
    await commit("second");
    expect(await contents()).toEqual({ policy: "second", previous: "first" });
  });

  it("refuse a commit that was not prepared", async () => {
    await writeFile(path, "old");
    await expect(commitFile(path)).rejects.toMatchObject({ code: "ENOENT" });
    expect(await contents()).toEqual({ policy: "old" });
  });
});

it("removeFile removes a file, and can be repeated", async () => {
  await writeFile(path, "old");
  await removeFile(path);
  await removeFile(path);
  expect(await contents()).toEqual({});
});
