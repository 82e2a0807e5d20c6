import { create } from "@bufbuild/protobuf";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { rebootChecks } from "./reboot-checks.ts";

interface Node {
  readonly gate?: string;
  readonly runtime?: string;
  readonly pods?: string;
  readonly isLabelled?: boolean;
}

function check(...nodes: readonly Node[]): string[] {
  const records = nodes.map(({ gate, pods = "nri", isLabelled }, at) =>
    create(WorkloadRecordSchema, {
      id: `node${at}`,
      attributes: { pods, ...(gate && { boot_gate: gate }) },
      labels: isLabelled ? { "kubernetes.io/node/ringwall.io/nri-required": "true" } : {},
    }),
  );
  const placed = nodes.map(({ runtime }, at) => ({ name: `node${at}`, getsAgent: true, runtime }));
  return rebootChecks([...records, create(WorkloadRecordSchema, { id: "vm" })], placed).map(
    ({ verdict, found, todo }) => `${verdict}: ${found} -> ${todo.replace(/; see docs.*/, "")}`,
  );
}

const REQUIRE = "require the NRI plugin and label the node ringwall.io/nri-required=true";

it("passes if every node has an active gate or a required plugin", () => {
  expect(check()).toEqual([]);
  expect(check({ gate: "active" }, { isLabelled: true, runtime: "containerd://2.10.0" })).toEqual([
    "ok: held by the boot gate on 1 node, and by the NRI plugin on 1 node, according to a label -> ",
  ]);
});

it("names only the nodes that have neither, by cause", () => {
  expect(check({}, { gate: "active" }, { gate: "no-shell" }, {})).toEqual([
    `warn: open after a reboot of node0, node3: the boot gate is off -> set agent.bootGate=true, or ${REQUIRE}`,
    `fail: open after a reboot of node2: the boot gate needs /bin/sh -> ${REQUIRE}`,
  ]);
});

it.each<[Node, string]>([
  [{ runtime: "containerd://2.1.4-k3s1" }, "set agent.bootGate=true"],
  [
    { runtime: "containerd://2.1.4", isLabelled: true },
    "remove the label ringwall.io/nri-required, which keeps the boot gate away",
  ],
  [{ runtime: "containerd://2.1.4", gate: "no-plugins" }, "set agent.cni.binDirectory"],
  [
    { runtime: "containerd://2.1.4", gate: "no-shell" },
    `upgrade containerd to 2.2, then ${REQUIRE}`,
  ],
  [{ runtime: "containerd://2.2.0", gate: "volatile" }, REQUIRE],
  [{ runtime: "cri-o://1.32.1", gate: "unconfirmed" }, "upgrade cri-o to 1.34"],
  [{ runtime: "containerd://2.1.4", gate: "constructor" }, "see the agent's log"],
  [
    { pods: "registry", gate: "active", isLabelled: true },
    "enable NRI, with at least containerd 2.1 or CRI-O 1.34, and set agent.pods=auto",
  ],
])("says what fits %j", (node, todo) => {
  expect(check(node).map((line) => line.replace(/^.* -> /, ""))).toEqual([todo]);
});
