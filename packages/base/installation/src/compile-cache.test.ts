import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { makePrivateDirectory, withCompileCache } from "./compile-cache.ts";

const NOBODY = 65534;
let home: string;

beforeEach(() => {
  home = realpathSync(mkdtempSync(join(tmpdir(), "compile-cache-")));
});

afterEach(() => {
  vi.restoreAllMocks();
  rmSync(home, { recursive: true });
});

test("missing directories are created for this user alone", () => {
  const path = join(home, "cache/compiled");
  expect(makePrivateDirectory(path)).toBe(path);
  expect(statSync(path).mode & 0o777).toBe(0o700);
  expect(makePrivateDirectory(path)).toBe(path);
});

test.each(["770", "707"])("nothing is created in a directory of mode %s", (mode) => {
  chmodSync(home, mode);
  expect(() => makePrivateDirectory(join(home, "cache/compiled"))).toThrow("is shared");
  expect(readdirSync(home)).toEqual([]);
});

test("nothing is created in another user's directory", () => {
  if (process.geteuid?.() === 0) chownSync(home, NOBODY, NOBODY);
  else vi.spyOn(process, "geteuid").mockReturnValue(statSync(home).uid + 1);
  expect(() => makePrivateDirectory(join(home, "compiled"))).toThrow("is shared");
  expect(readdirSync(home)).toEqual([]);
});

test("a sticky directory may contain the cache, but may not be the cache", () => {
  chmodSync(home, 0o1777);
  expect(makePrivateDirectory(join(home, "compiled"))).toBe(join(home, "compiled"));
  expect(() => makePrivateDirectory(home)).toThrow("is shared");
});

test("a link is refused if other users can replace its target", () => {
  mkdirSync(join(home, "shared/compiled"), { recursive: true, mode: 0o700 });
  symlinkSync(join(home, "shared/compiled"), join(home, "link"));
  expect(makePrivateDirectory(join(home, "link"))).toBe(join(home, "shared/compiled"));
  chmodSync(join(home, "shared"), 0o777);
  expect(() => makePrivateDirectory(join(home, "link"))).toThrow("is shared");
});

test("Node's own variables choose or disable the cache of a child process", () => {
  expect(withCompileCache({}).NODE_COMPILE_CACHE).toMatch(/compiled$/);
  for (const environment of [{ NODE_COMPILE_CACHE: home }, { NODE_DISABLE_COMPILE_CACHE: "1" }]) {
    expect(withCompileCache(environment)).toEqual(environment);
  }
});
