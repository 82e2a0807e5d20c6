import { mkdtemp, readFile, rm, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { readNamesFile, updateHostsFile, withNames } from "./hosts-block.ts";

const API = "240.0.0.1 api.shop.ringwall.internal\n";
const DB = "fd5e:956f:5b7e::2 db.shop.ringwall.internal\n";
const OWN = "127.0.0.1\tlocalhost\r\n\n# caf\xe9\n240.0.0.9 mine.shop.ringwall.internal\n";

async function scratch(name: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "ringwall-hosts-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  return join(directory, name);
}

it("adds, changes and removes its block in place, and keeps every other byte", async () => {
  const path = await scratch("hosts");
  await writeFile(path, OWN, "latin1");
  const { ino } = await stat(path);
  expect(await updateHostsFile(path, "# no names\n")).toBe(false);
  expect(await updateHostsFile(path, API + DB)).toBe(true);
  expect(await updateHostsFile(path, API + DB)).toBe(false);
  await writeFile(path, "10.0.0.1 later\n", { flag: "a" });
  await updateHostsFile(path, DB);
  expect(await readFile(path, "latin1")).toBe(`${withNames(OWN, DB)}10.0.0.1 later\n`);
  await updateHostsFile(path, "");
  expect(await readFile(path, "latin1")).toBe(`${OWN}10.0.0.1 later\n`);
  expect((await stat(path)).ino).toBe(ino);
});

it("keeps a person's line inside the block, and the lines after a lost end marker", () => {
  const edited = withNames(OWN, API).replace("# END", "10.0.0.2 inside\n# END");
  expect(withNames(edited, "")).toBe(`${OWN}10.0.0.2 inside\n`);
  const unclosed = withNames(OWN, API).replace(/# END.*/, "10.0.0.3 after");
  expect(withNames(unclosed, "")).toBe(`${OWN}10.0.0.3 after\n`);
});

it("starts its block on a new line", () => {
  expect(withNames("127.0.0.1 localhost", API)).toMatch(/^127.0.0.1 localhost\n# BEGIN/);
});

it.each([
  "10.0.0.1 api.shop.ringwall.internal",
  "fd00::1 api.shop.ringwall.internal",
  "240.0.0.1 deb.debian.org",
  "240.0.0.1 api.shop.ringwall.internal deb.debian.org",
])("does not publish %j", (line) => {
  expect(withNames(OWN, `${line}\n`)).toBe(OWN);
});

it("reads no names from a missing file, and refuses a link", async () => {
  const path = await scratch("names.hosts");
  expect(await readNamesFile(path)).toBe("");
  await writeFile(`${path}.other`, API);
  await symlink(`${path}.other`, path);
  await expect(readNamesFile(path)).rejects.toThrow("ELOOP");
});
