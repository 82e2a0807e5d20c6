import { FIRST_ORDERED_SEED } from "../schedule/ordered-rules.ts";
import type { Mutation } from "./mutation.ts";

/** Bugs that show only with deny, pass or outbound rules. */
export const ORDERED: readonly Mutation[] = [
  {
    name: "forget-an-expired-address",
    description: "the registrar clears an expired workload's addresses, which lifts its denials",
    firstSeed: FIRST_ORDERED_SEED,
    patches: [
      {
        file: "registrar/src/writes/operation.ts",
        find: "    unheardUnixMs,\n  };",
        replace:
          "    unheardUnixMs, addresses: presence === Presence.EXPIRED ? [] : record.addresses };",
      },
    ],
  },
  {
    name: "forget-a-revoked-address",
    description: "the registrar clears a revoked workload's addresses, which lifts its denials",
    firstSeed: FIRST_ORDERED_SEED,
    patches: [
      {
        file: "registrar/src/writes/operation.ts",
        find: "return amend(current, context, (record) => revokeKeys(record, journalled));",
        replace:
          "return amend(current, context, (record) => ({ ...revokeKeys(record), addresses: [] }));",
      },
    ],
  },
  {
    name: "compile-pass-as-accept",
    description: "the agent accepts what a pass rule matches",
    firstSeed: FIRST_ORDERED_SEED,
    patches: [
      {
        file: "host-table/src/table/rule-chains.ts",
        find: 'action === RuleAction.PASS ? "return" :',
        replace: 'action === RuleAction.PASS ? "accept" :',
      },
    ],
  },
];
