/** Checks that no pod can start on a rebooted node before its agent has loaded the rules. */
import { count } from "@ringwall/client";
import { type Check, listed, ok, warn } from "@ringwall/host-setup/check";
import { NODE_LABEL_PREFIX, nodeWorkloadId } from "@ringwall/kubernetes";
import { type BootGateState, NODE_ATTRIBUTE, type WorkloadRecord } from "@ringwall/wire";
import type { PlacedNode } from "../kubernetes/read-nodes.ts";

const SUBJECT = "pods at boot";
const GUIDE = "docs/kubernetes/nodes.md#boot-gate";

/** A runtime does not tell its plugins whether they are required, so the operator labels the Node. */
const REQUIRED_LABEL = "ringwall.io/nri-required";
const REQUIRE_PLUGIN = `require the NRI plugin and label the node ${REQUIRED_LABEL}=true`;

type Feature = "gate" | "requiredPlugin";

/** The first versions that read a CNI network's folder, and that can require an NRI plugin. */
const FIRST_VERSIONS: ReadonlyMap<string, Readonly<Record<Feature, string>>> = new Map([
  ["containerd", { gate: "2.1", requiredPlugin: "2.2" }],
  ["cri-o", { gate: "1.34", requiredPlugin: "1.34" }],
]);

/** Why a gate is not active, and what makes it so. Without a `fix`, the gate does not fit the node. */
interface Cause {
  readonly reason: string;
  readonly fix?: string;
}

const CAUSES: Readonly<Record<Exclude<BootGateState, "active"> | "off", Cause>> = {
  off: { reason: "the boot gate is off", fix: "set agent.bootGate=true" },
  waiting: { reason: "the boot gate waits for the first policy", fix: "see the agent's log" },
  unconfirmed: {
    reason: "the runtime has not used the boot gate",
    fix: "check agent.cni.configDirectory and start a pod there",
  },
  volatile: { reason: "a reboot can erase the boot gate" },
  "no-shell": { reason: "the boot gate needs /bin/sh" },
  "no-network": {
    reason: "the boot gate finds no CNI network",
    fix: "set agent.cni.configDirectory",
  },
  "not-chainable": { reason: "the CNI network takes no further plugin" },
  "no-plugins": {
    reason: "the boot gate does not find the network's CNI plugins",
    fix: "set agent.cni.binDirectory",
  },
  unwritable: { reason: "the boot gate cannot be written", fix: "see the agent's log" },
};

type Finding =
  | { readonly kind: "gate" | "plugin" }
  | { readonly kind: "open"; readonly reason: string; readonly todo: string };

/** `nodes` has the runtimes. It is empty if the cluster's Nodes cannot be read. */
export function rebootChecks(
  records: readonly WorkloadRecord[],
  nodes: readonly PlacedNode[],
): Check[] {
  const runtimes = new Map(nodes.map(({ name, runtime }) => [nodeWorkloadId(name), runtime]));
  const findings = records
    .filter(({ attributes }) => NODE_ATTRIBUTE.pods in attributes)
    .map((record) => ({ id: record.id, ...examine(record, runtimes.get(record.id) ?? "") }));
  if (findings.length === 0) return [];
  const open = findings.filter((finding) => finding.kind === "open");
  if (open.length > 0) {
    return [...Map.groupBy(open, ({ reason, todo }) => reason + todo).values()].map((group) => {
      const { reason = "", todo = "" } = group[0] ?? {};
      const found = `open after a reboot of ${listed(group.map(({ id }) => id))}: ${reason}`;
      return warn(SUBJECT, found, `${todo}; see ${GUIDE}`);
    });
  }
  const gated = findings.filter(({ kind }) => kind === "gate").length;
  const labelled = findings.length - gated;
  const parts = [
    gated > 0 && `by the boot gate on ${count(gated, "node")}`,
    labelled > 0 && `by the NRI plugin on ${count(labelled, "node")}, according to a label`,
  ];
  return [ok(SUBJECT, `held ${parts.filter(Boolean).join(", and ")}`)];
}

function examine({ attributes, labels }: WorkloadRecord, runtime: string): Finding {
  const hasNri = attributes[NODE_ATTRIBUTE.pods] === "nri";
  if (!hasNri && !(NODE_ATTRIBUTE.protectedBoot in attributes)) {
    const todo =
      "enable NRI, with at least containerd 2.1 or CRI-O 1.34, and set agent.bootGate=true";
    return { kind: "open", reason: "without NRI, new pods start open", todo };
  }
  const state = attributes[NODE_ATTRIBUTE.bootGate] ?? "off";
  if (state === "active") return { kind: "gate" };
  const mayRequire = hasNri && mayHave(runtime, "requiredPlugin");
  if (mayRequire && labels[NODE_LABEL_PREFIX + REQUIRED_LABEL] === "true")
    return { kind: "plugin" };
  // A node can report any text as its state.
  const { reason, fix }: Cause = Object.entries(CAUSES).find(([name]) => name === state)?.[1] ?? {
    reason: "the boot gate is not active",
    fix: "see the agent's log",
  };
  const gateFix = mayHave(runtime, "gate") ? fix : undefined;
  const fits = [gateFix, mayRequire && REQUIRE_PLUGIN].filter(Boolean).join(", or ");
  return { kind: "open", reason, todo: fits || describeUpgrade(runtime, fix !== undefined) };
}

function describeUpgrade(runtime: string, fitsGate: boolean): string {
  const [name = ""] = runtime.split("://");
  const first = FIRST_VERSIONS.get(name);
  if (first === undefined) return `enable NRI, then ${REQUIRE_PLUGIN}`;
  return fitsGate
    ? `upgrade ${name} to ${first.gate}, and set agent.bootGate=true`
    : `upgrade ${name} to ${first.requiredPlugin}, then ${REQUIRE_PLUGIN}`;
}

/** False if the runtime is known to be too old. */
function mayHave(runtime: string, feature: Feature): boolean {
  const [, name = "", version = ""] = /^(.+):\/\/v?(\d+\.\d+)/.exec(runtime) ?? [];
  const first = FIRST_VERSIONS.get(name)?.[feature];
  return first === undefined || version.localeCompare(first, "en", { numeric: true }) >= 0;
}
