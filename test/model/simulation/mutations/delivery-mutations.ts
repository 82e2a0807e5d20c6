import type { Mutation } from "./mutation.ts";

const GATEWAY = "agent-gateway/src";
const AGENT = "packages/agent/src";

/** Bugs injected into the delivery of a versioned policy, mostly in gateways and agents. */
export const DELIVERY: readonly Mutation[] = [
  {
    name: "forget-the-digest-check",
    words: "the agent installs a body that does not have the digest that was named",
    patches: [
      {
        file: `${AGENT}/session/judge.ts`,
        find: "  if (actual !== digest) return",
        replace: "  if (actual === undefined) return",
      },
    ],
  },
  {
    name: "allow-lower-versions",
    words: "gateway and agent take older versions, epochs and inputs for newer ones",
    patches: [
      {
        file: `${AGENT}/session/judge.ts`,
        find: "latest === undefined ? undefined : tooOld(latest, down, digest)",
        replace: 'tooOld === undefined ? "" : undefined',
      },
      {
        file: `${GATEWAY}/session/judge.ts`,
        find: "  if (isBelow(partition.inputs, inputs)) {",
        replace: "  if (isBelow === undefined) {",
      },
      {
        file: `${GATEWAY}/session/judge.ts`,
        find: "  if (contradicts(has, head)) return",
        replace: "  if (contradicts === undefined) return",
      },
      {
        file: `${GATEWAY}/session/judge.ts`,
        find: "inputs !== undefined && inputs.configSequence > 0n && !logs.config.has(inputs)",
        replace: "inputs !== undefined && inputs.configSequence < 0n",
      },
    ],
  },
  {
    name: "resend-what-was-refused",
    words: "the gateway forgets that a snapshot was refused",
    patches: [
      {
        file: `${GATEWAY}/session/refusals.ts`,
        find: 'withRefusal(refusals, digest, asDelta ? "once" : "parked");',
        replace: 'asDelta ? withRefusal(refusals, digest, "once") : taken(refusals, digest);',
      },
      {
        file: `${GATEWAY}/session/refusals.ts`,
        find: '      return withRefusal(refusals, digest, "parked");',
        replace: "      return taken(refusals, digest);",
      },
    ],
  },
  {
    name: "unpark-on-reconnect",
    words: "a Hello makes the gateway forget what the host refused",
    patches: [
      {
        file: `${GATEWAY}/session/refusals.ts`,
        find: "  return taken(parked(named, known), inForce);",
        replace: "  return named.length < 0 ? taken(known, inForce) : NO_REFUSALS;",
      },
    ],
  },
  {
    name: "park-everything",
    words: "after one refusal the gateway sends no other body either",
    patches: [
      {
        file: `${GATEWAY}/session/judge.ts`,
        find: 'refusals.get(head.digest) === "parked"',
        replace: '[...refusals.values()].includes("parked")',
      },
    ],
  },
  {
    name: "apply-anothers-policy",
    words: "the agent does not look whom a push is for",
    patches: [
      {
        file: `${AGENT}/session/session.ts`,
        find: "    if (down.workloadId !== this.#env.workload) {",
        replace: "    if (down.workloadId === undefined) {",
      },
    ],
  },
  {
    name: "acknowledge-early",
    words: "the agent acknowledges a push before it is in force and on disk",
    patches: [
      {
        file: `${AGENT}/session/intake.ts`,
        find: "    this.#applying = { down, record };\n",
        replace:
          '    this.#applying = { down, record };\n    if (down) this.#ack(down, AckStatus.APPLIED, "");\n',
      },
    ],
  },
  {
    name: "put-a-policy-in-force-once",
    words: "the agent does not try again what its host could not put in force",
    patches: [
      {
        file: `${AGENT}/session/intake.ts`,
        find: "return this.#failures > 0 && this.#applying === undefined",
        replace: "return this.#failures < 0 && this.#applying === undefined",
      },
    ],
  },
  {
    name: "a-passing-trouble-is-a-refusal",
    words: "whatever nft complains about is held against the ruleset",
    patches: [
      {
        file: `${AGENT}/backend/nftables-once.ts`,
        find: "  return trouble === undefined\n",
        replace: "  return trouble !== null\n",
      },
      {
        file: `${AGENT}/backend/refusal-judge.ts`,
        find: "    if (!probe.ok) throw",
        replace: "    if (probe === undefined) throw",
      },
      {
        file: `${AGENT}/backend/refusal-judge.ts`,
        find: "    if (nowMs - sinceMs < AGAIN_MS) {",
        replace: "    if (nowMs < sinceMs) {",
      },
    ],
  },
  {
    name: "store-before-installing",
    words: "a policy that the disk does not take is not put in force",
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
    words: "an agent that starts puts its stored policy in force whatever is there",
    patches: [
      {
        file: `${AGENT}/apply.ts`,
        find: "const failure = order.givesWay\n",
        replace: "const failure = order.givesWay === undefined\n",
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
    words: "gateways give an enforcing host whatever is rendered, also after the marks were lost",
    patches: [
      {
        file: `${GATEWAY}/session/reconciler.ts`,
        find: "      enforces &&",
        replace: "      !enforces &&",
      },
    ],
  },
  {
    name: "weaken-by-any-commit",
    words: "the renderer takes whatever a commit changes for a weakening",
    patches: [
      {
        file: "packages/policy/src/inventory/effective.ts",
        find: 'if (workload.enforced && mode !== "enforced") {',
        replace: "if (workload.enforced && mode === undefined) {",
      },
      {
        file: `${GATEWAY}/session/reconciler.ts`,
        find: "      enforces &&",
        replace: "      !enforces &&",
      },
    ],
  },
];
