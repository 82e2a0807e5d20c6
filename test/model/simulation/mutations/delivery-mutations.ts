import type { Mutation } from "./mutation.ts";

const GATEWAY = "agent-gateway/src";
const AGENT = "packages/host/agent/src";

/** Bugs injected into the delivery of a versioned policy, mostly in gateways and agents. */
export const DELIVERY: readonly Mutation[] = [
  {
    name: "forget-the-digest-check",
    description: "the agent installs a body whose digest differs from the announced one",
    patches: [
      {
        file: `${AGENT}/session/validate-push.ts`,
        find: "  if (actual !== digest) return",
        replace: "  if (actual === undefined) return",
      },
    ],
  },
  {
    name: "allow-lower-versions",
    description: "the gateway and the agent accept older versions, epochs and inputs",
    patches: [
      {
        file: `${AGENT}/session/validate-push.ts`,
        find: "latest && staleReason(positionOf(latest), pushed)",
        replace: 'staleReason === undefined ? "" : undefined',
      },
      {
        file: `${GATEWAY}/session/decision.ts`,
        find: "  if (isBelow(log.inputs, inputs)) {",
        replace: "  if (isBelow === undefined) {",
      },
      {
        file: `${GATEWAY}/session/decision.ts`,
        find: "  if (contradicts(has, head)) return",
        replace: "  if (contradicts === undefined) return",
      },
      {
        file: `${GATEWAY}/session/decision.ts`,
        find: "inputs.configSequence > 0n && !logs.config.has(inputs)",
        replace: "inputs.configSequence < 0n",
      },
    ],
  },
  {
    name: "resend-what-was-refused",
    description: "the gateway forgets that a snapshot was refused",
    patches: [
      {
        file: `${GATEWAY}/session/refusals.ts`,
        find: 'withRefusal(refusals, digest, asDelta ? "once" : "parked");',
        replace: 'asDelta ? withRefusal(refusals, digest, "once") : markApplied(refusals, digest);',
      },
      {
        file: `${GATEWAY}/session/refusals.ts`,
        find: '      return withRefusal(refusals, digest, "parked");',
        replace: "      return markApplied(refusals, digest);",
      },
    ],
  },
  {
    name: "unpark-on-reconnect",
    description: "a Hello clears the gateway's record of refused policies",
    patches: [
      {
        file: `${GATEWAY}/session/refusals.ts`,
        find: "  return markApplied(markParked(named, known), inForce);",
        replace: "  return named.length < 0 ? markApplied(known, inForce) : NO_REFUSALS;",
      },
    ],
  },
  {
    name: "park-everything",
    description: "after one refusal the gateway sends no other body either",
    patches: [
      {
        file: `${GATEWAY}/session/decision.ts`,
        find: 'refusals.get(head.digest) === "parked"',
        replace: '[...refusals.values()].includes("parked")',
      },
    ],
  },
  {
    name: "apply-anothers-policy",
    description: "the agent does not check which workload a push is for",
    patches: [
      {
        file: `${AGENT}/session/link.ts`,
        find: "    if (down.workloadId !== this.#env.workload) {",
        replace: "    if (down.workloadId === undefined) {",
      },
    ],
  },
  {
    name: "acknowledge-early",
    description: "the agent acknowledges a push before it is installed and stored",
    patches: [
      {
        file: `${AGENT}/session/host-member.ts`,
        find: "this.#link.emit(action);",
        replace: "this.#acknowledge(AckStatus.APPLIED, false); this.#link.emit(action);",
      },
    ],
  },
  {
    name: "put-a-policy-in-force-once",
    description: "the agent does not retry a failed installation",
    patches: [
      {
        file: `${AGENT}/session/apply-queue.ts`,
        find: "this.#target.begin(undefined);",
        replace: "",
      },
    ],
  },
  {
    name: "a-passing-trouble-is-a-refusal",
    description: "every nft failure is treated as a rejection of the ruleset",
    patches: [
      {
        file: "packages/host/nftables/src/driver/run-nft.ts",
        find: "  return trouble === undefined\n",
        replace: "  return trouble !== null\n",
      },
      {
        file: "packages/host/nftables/src/driver/refusal-classifier.ts",
        find: "    if (!probe.ok)",
        replace: "    if (probe === undefined)",
      },
      {
        file: "packages/host/nftables/src/driver/refusal-classifier.ts",
        find: ">= REFUSAL_CONFIRM_MS",
        replace: ">= 0",
      },
    ],
  },
  {
    name: "store-before-installing",
    description: "a policy that cannot be stored is not installed",
    patches: [
      {
        file: `${AGENT}/apply.ts`,
        find: "  if (!order.installed) {\n",
        replace:
          '  if (!(await store.save(order.record).then(() => true, () => false))) {\n    return { kind: "failed", detail: "no room", mayBeInForce: false };\n  }\n  if (!order.installed) {\n',
      },
    ],
  },
  {
    name: "take-back-what-was-not-stored",
    description: "a starting agent installs its stored policy over a newer one",
    patches: [
      {
        file: `${AGENT}/apply.ts`,
        find: "const failure = order.keepsEnforcedTable\n",
        replace: "const failure = order.keepsEnforcedTable === undefined\n",
      },
      {
        file: `${AGENT}/boot.ts`,
        find: "const latest = unstored ?? record;",
        replace: "const latest = record;",
      },
    ],
  },
  {
    name: "forget-the-last-witness",
    description:
      "gateways send an enforcing host a weaker policy after the enforcement marks were lost",
    patches: [
      {
        file: `${GATEWAY}/session/reconciler.ts`,
        find: "if (!enforces)",
        replace: "if (enforces)",
      },
    ],
  },
  {
    name: "weaken-by-any-commit",
    description: "the renderer lets any commit weaken an enforced workload",
    patches: [
      {
        file: "packages/model/policy/src/inventory/effective.ts",
        find: 'if (workload.enforced && mode !== "enforced") {',
        replace: "if (workload.enforced && mode === undefined) {",
      },
      {
        file: `${GATEWAY}/session/reconciler.ts`,
        find: "if (!enforces)",
        replace: "if (enforces)",
      },
    ],
  },
];
