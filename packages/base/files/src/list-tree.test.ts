import { mkdir, mkdtempDisposable, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { expect, it } from "vitest";
import { listTree } from "./list-tree.ts";

it("lists symbolic links, and nothing behind them", async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), "ringwall-tree-"));
  const root = join(folder.path, "root");
  await mkdir(join(root, "sub"), { recursive: true });
  await writeFile(join(root, "sub/.file"), "");
  await writeFile(join(folder.path, "outside"), "");
  await symlink("..", join(root, "up"));
  const paths = (await listTree(root)).map((each) =>
    relative(root, join(each.parentPath, each.name)),
  );
  expect(paths.sort()).toEqual(["sub", "sub/.file", "up"]);
});
