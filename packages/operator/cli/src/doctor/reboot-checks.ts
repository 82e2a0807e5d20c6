/** Checks that no pod can start on a rebooted node before its agent has loaded the rules. */
import { count } from "@ringwall/client";
import { type Check, fail, listed, ok, warn } from "@ringwall/host-setup/check";
import { nodeWorkloadId } from "@ringwall/kubernetes";
import {
  BOOT_GATE_CAUSES,
  type BootGateCause,
  isBootGateState,
  NODE_ATTRIBUTE,
  PLUGIN_REQUIRED_LABEL,
  requiresNriPlugin,
  type WorkloadRecord,
} from "@ringwall/wire";
import type { PlacedNode } from "../kubernetes/read-nodes.ts";

const SUBJECT = "pods at boot";
const GUIDE = "docs/kubernetes/nodes.md#boot-gate";

const REQUIRE_PLUGIN = `require the NRI plugin and label the node ${PLUGIN_REQUIRED_LABEL}=true`;

type Feature = "gate" | "requiredPlugin";

/** The first versions that read a CNI network's folder, and that can require an NRI plugin. */
const FIRST_VERSIONS: ReadonlyMap<string, Readonly<Record<Feature, string>>> = new Map([
  ["containerd", { gate: "2.1", requiredPlugin: "2.2" }],
  ["cri-o", { gate: "1.34", requiredPlugin: "1.34" }],
]);

const OFF: BootGateCause = { reason: "the boot gate is off", fix: "set agent.bootGate=true" };
const UNKNOWN: BootGateCause = {
  reason: "the boot gate is not active",
  fix: "see the agent's log",
};

type Finding =
  | { readonly kind: "gate" | "plugin" }
  | {
      readonly kind: "open";
      readonly reason: string;
      readonly todo: string;
      readonly isChosen: boolean;
    };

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
      const { reason = "", todo = "", isChosen } = group[0] ?? {};
      const found = `open after a reboot of ${listed(group.map(({ id }) => id))}: ${reason}`;
      return (isChosen ? warn : fail)(SUBJECT, found, `${todo}; see ${GUIDE}`);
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

function examine(record: WorkloadRecord, runtime: string): Finding {
  const { attributes } = record;
  const hasNri = attributes[NODE_ATTRIBUTE.pods] === "nri";
  if (!hasNri && !(NODE_ATTRIBUTE.protectedBoot in attributes)) {
    const todo = "enable NRI, with at least containerd 2.1 or CRI-O 1.34, and set agent.pods=auto";
    return { kind: "open", reason: "without NRI, new pods start open", todo, isChosen: true };
  }
  const state = attributes[NODE_ATTRIBUTE.bootGate];
  if (state === "active") return { kind: "gate" };
  const isChosen = state === undefined;
  const mayRequire = hasNri && mayHave(runtime, "requiredPlugin");
  if (requiresNriPlugin(record)) {
    if (mayRequire) return { kind: "plugin" };
    const todo = `remove the label ${PLUGIN_REQUIRED_LABEL}, which keeps the boot gate away`;
    return { kind: "open", reason: "the runtime cannot require the NRI plugin", todo, isChosen };
  }
  const { reason, fix } = causeOf(state);
  const gateFix = mayHave(runtime, "gate") ? fix : undefined;
  const fits = [gateFix, mayRequire && REQUIRE_PLUGIN].filter(Boolean).join(", or ");
  const todo = fits || describeUpgrade(runtime, fix !== undefined);
  return { kind: "open", reason, todo, isChosen };
}

/** A node can report any text as its state. */
function causeOf(state: string | undefined): BootGateCause {
  if (state === undefined) return OFF;
  return isBootGateState(state) && state !== "active" ? BOOT_GATE_CAUSES[state] : UNKNOWN;
}

function describeUpgrade(runtime: string, fitsGate: boolean): string {
  const [name = ""] = runtime.split("://");
  const first = FIRST_VERSIONS.get(name);
  if (first === undefined) return `enable NRI, then ${REQUIRE_PLUGIN}`;
  return fitsGate
    ? `upgrade ${name} to ${first.gate}`
    : `upgrade ${name} to ${first.requiredPlugin}, then ${REQUIRE_PLUGIN}`;
}

/** False if the runtime is known to be too old. */
function mayHave(runtime: string, feature: Feature): boolean {
  const [, name = "", version = ""] = /^(.+):\/\/v?(\d+\.\d+)/.exec(runtime) ?? [];
  const first = FIRST_VERSIONS.get(name)?.[feature];
  return first === undefined || version.localeCompare(first, "en", { numeric: true }) >= 0;
}
