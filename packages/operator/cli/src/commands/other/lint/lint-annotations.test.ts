import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { runCli } from "../../../testing/index.ts";

const PORT = "endpoint.aether.io/port";
const MANY = Array.from({ length: 33 }, (_, at) => `[a/s${at}]\nendpoint.ringwall.io/check=tcp\n`);

it.each([
  [`[shop/db]\n${PORT}=5432\n[shop/api]\n${PORT}=80`, 0, "2 sets of annotations"],
  [`{"shop/db": {"${PORT}": "5432"}}`, 0, "1 set of annotations"],
  [`note="a: b"\n${PORT}=80`, 0, "1 set of annotations"],
  [`metadata:\n  annotations:\n    ${PORT}: x`, 3, `${PORT}: "x" is not valid`],
  ["kind: Pod\nmetadata: { name: a }", 3, "expected a map of annotations"],
  [`shop/db:\n  ${PORT}: x`, 3, `shop/db: ${PORT}`],
  [`[db]\n${PORT}=5432`, 3, "write <namespace>/<service>"],
  ["[shop/db]", 3, "or an empty one"],
  [`${PORT}=1\n[shop/db]\n${PORT}=2`, 3, "line 2"],
  [
    `[shop/db]\n${PORT}=5432\n#[shop/api]\n${PORT}=80`,
    3,
    `line 4 of the annotations repeats ${PORT}`,
  ],
  [`{"shop/db": {"${PORT}": "1", "${PORT}": "2"}}`, 3, "annotations:1"],
  [`{"${PORT}": "1",}`, 3, "not JSON at position"],
  ["version='v1'", 3, "single quotes"],
  ["version=v1 # old", 3, "has a comment"],
  ['version="v1" # old', 0, "1 set of annotations"],
  [MANY.join(""), 3, "33 services have a check"],
])("lints annotations (%#)", async (text, code, message) => {
  const folder = await mkdtemp(join(tmpdir(), "ringwall-lint-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, "annotations"), text);
  const result = await runCli(["lint", "annotations", join(folder, "annotations")]);
  expect(result.output.replace(/\s+/g, " ")).toContain(message);
  expect(result.code).toBe(code);
});
