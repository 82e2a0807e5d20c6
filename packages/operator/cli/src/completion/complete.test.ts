import { describe, expect, it } from "vitest";
import type { Globals } from "../globals.ts";
import { runCli } from "../testing/index.ts";

/** Completes a line while the control plane is unreachable. */
async function completed(line: string) {
  const connections: Globals[] = [];
  const { code, stdout, stderr } = await runCli(["completion", "bash", `--line=ringwall ${line}`], {
    connect: (globals, out) => {
      connections.push(globals);
      out.note("retrying");
      return Promise.reject(new Error("not reachable"));
    },
  });
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  const [kind, _current, ...words] = stdout.trimEnd().split("\n");
  return { offered: kind === "files" ? kind : words, connections };
}

describe("completion", () => {
  it.each([
    ["acc", ["accept-state"]],
    ["help workload a", ["admit"]],
    ["--context prod get work", ["workloads"]],
    ["mode web-1 ", ["visibility", "simulation", "enforced"]],
    ["mode -m 'two words' 'role=db env=prod' e", ["enforced"]],
    ["mode web-1 enforced ", []],
    ["apply --dry", ["--dry-run"]],
    ["apply --layer=e", ["--layer=environment"]],
    ["apply -m ", []],
    ["apply -f a.yaml ", "files"],
    ["status --context ", "files"],
  ])("completes %j without connecting", async (line, offered) => {
    expect(await completed(line)).toEqual({ offered, connections: [] });
  });

  it.each(["label ", "label web-1 ", "get workloads -l ", "matrix --group-by ", "explain web-1 "])(
    "silently offers nothing for %j if the control plane is unreachable",
    async (line) => {
      expect(await completed(line)).toMatchObject({ offered: [], connections: [{ retry: false }] });
    },
  );

  it("connects with the global options on the line", async () => {
    const { connections } = await completed("--context prod label --prefix=lab ");
    expect(connections).toMatchObject([{ context: "prod", prefix: "lab" }]);
  });
});
