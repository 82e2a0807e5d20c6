import { FIRST_GUEST_SEED } from "../schedule/guests.ts";
import { FIRST_WIDE_SEED } from "../schedule/wide-sets.ts";
import type { Mutation } from "./mutation.ts";

/** Bugs that show only with pods and other guests. */
export const GUEST: readonly Mutation[] = [
  {
    name: "push-an-earlier-instances-policy",
    description: "a gateway sends a recreated pod the policy that was rendered for its predecessor",
    firstSeed: FIRST_GUEST_SEED,
    patches: [
      {
        file: "agent-gateway/src/guests/guest-decision.ts",
        find: "const isKnown = placement.instance === record.instance;",
        replace: "const isKnown = true;",
      },
    ],
  },
  {
    name: "serve-a-guest-that-has-moved",
    description: "a gateway goes on sending a guest's policy to the host that the guest has left",
    firstSeed: FIRST_GUEST_SEED,
    patches: [
      {
        file: "agent-gateway/src/guests/guest-table.ts",
        find: "if (!registry.isGuestOf(workload, guest.link.agent.workload)) {",
        replace: "if (!registry.has(workload)) {",
      },
    ],
  },
  {
    name: "bind-another-instance",
    description: "the agent applies a pod's policy to every pod of that name",
    firstSeed: FIRST_GUEST_SEED,
    patches: [
      {
        file: "agent/src/guests/bindings.ts",
        find: "listed?.instance === guest.instance ? listed.body : undefined",
        replace: "listed?.body",
      },
    ],
  },
  {
    name: "ignore-a-guests-exception",
    description: "a gateway counts a guest's policy as applied although the host rejected it",
    firstSeed: FIRST_GUEST_SEED,
    patches: [
      {
        file: "agent-gateway/src/guests/guest-acks.ts",
        find: "exception === undefined ? AckStatus.APPLIED : failure",
        replace: "AckStatus.APPLIED",
      },
    ],
  },
  {
    name: "show-an-unbound-guest-as-synced",
    description: "a gateway shows a guest as synced whose host knows no address of it",
    firstSeed: FIRST_GUEST_SEED + 9,
    patches: [
      {
        file: "agent-gateway/src/guests/guest-coverage.ts",
        find: 'hosted.unbound.has(workload) && record?.addresses !== ""',
        replace: "false",
      },
    ],
  },
  {
    name: "trust-a-stale-mark",
    description: "a gateway takes a host's mark to cover heads that were set after it",
    firstSeed: FIRST_GUEST_SEED + 3,
    patches: [
      {
        file: "agent-gateway/src/gateways/guest-mark-reader.ts",
        find: "later.findLastIndex(({ sequence }) => sequence <= mark.sequence)",
        replace: "later.length - 1",
      },
    ],
  },
  {
    name: "weaken-a-guest-without-a-commit",
    description: "a gateway takes a guest out of enforced mode after a loss of data",
    firstSeed: FIRST_GUEST_SEED + 11,
    patches: [
      {
        file: "agent-gateway/src/session/reconciler.ts",
        find: "member.link !== undefined && hasEarlierInstance(member, logs)",
        replace: "member.link !== undefined",
      },
    ],
  },
  {
    name: "trust-an-outdated-claim",
    description: "the gateway sends no guest that its host claims to be in force, whatever it has",
    firstSeed: FIRST_GUEST_SEED,
    patches: [
      {
        file: "agent-gateway/src/guests/guest-pusher.ts",
        find: "isInForce(guest, ready)) {",
        replace: 'guest.placement.inForce !== "") {',
      },
    ],
  },
  {
    name: "apply-a-set-apart-from-its-rule",
    description: "the agent gives a changed rule the members that its set had before the push",
    firstSeed: FIRST_GUEST_SEED,
    patches: [
      {
        file: "rendered/src/objects/object-table.ts",
        find: "for (const [name, set] of sets) this.#sets.set(name, set);",
        replace: `for (const [name, set] of this.late ?? []) this.#sets.set(name, set);
          const isAgent = new Error().stack.includes("accept-push");
          const isLate = ([name]) =>
            isAgent && this.#sets.has(name) && push.rules.some((rule) => rule.sets.includes(name));
          this.late = sets.filter(isLate);
          for (const each of sets) if (!isLate(each)) this.#sets.set(...each);`,
      },
    ],
  },
  {
    name: "report-sets-before-their-bodies",
    description: "a gateway takes new wide sets in the middle of their batch",
    firstSeed: FIRST_WIDE_SEED,
    patches: [
      {
        file: "agent-gateway/src/logs/delivery-log.ts",
        find: "this.isBatchOpen || this.rendered === undefined",
        replace: "this.rendered === undefined",
      },
      {
        file: "agent-gateway/src/guests/gatherer.ts",
        find: "return versions.isBatchOpen &&",
        replace: "return false &&",
      },
    ],
  },
  {
    name: "leave-a-guest-its-old-sets",
    description: "a gateway counts a guest as synced although its wide sets have changed",
    firstSeed: FIRST_WIDE_SEED,
    patches: [
      {
        file: "agent-gateway/src/guests/wide-delivery.ts",
        find: "return areCurrent(member.placement.setsOnHost, logs);",
        replace: "return true;",
      },
    ],
  },
];
