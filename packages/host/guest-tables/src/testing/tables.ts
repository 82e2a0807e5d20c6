/** Builds small tables of guests for tests. */
import { create } from "@bufbuild/protobuf";
import { canonical } from "@ringwall/rendered";
import {
  EnforcementMode,
  Protocol,
  type RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import type { GuestBinding, GuestTable } from "../guest-backend.ts";
import { type GuestBody, guestBody } from "../guest-body.ts";
import { type CompiledTable, compileTable } from "../table/compile-table.ts";

export const LINKS = { uplinks: ["eth0"], guestBridges: ["cni0"] };

/** A rule for one TCP port, or for ten ports from each of several. Its id is its position. */
export type Rule = readonly [
  action: RuleAction,
  port: number | readonly number[],
  peers: readonly string[],
  to?: "in" | "out",
  more?: {
    readonly tier?: RuleTier;
    readonly prefix?: string;
    readonly domains?: string[];
    readonly expiresUnixS?: number;
  },
];

export function body(
  rules: readonly Rule[],
  mode: EnforcementMode = EnforcementMode.ENFORCED,
): GuestBody {
  const orderedRules = rules.map(([action, port, peers, to, more], at) => ({
    match: {
      ruleId: `${more?.prefix ?? ""}rule-${at}/tcp`,
      protocol: Protocol.TCP,
      ports:
        typeof port === "number"
          ? [{ start: port, end: port }]
          : port.map((start) => ({ start, end: start + 9 })),
      peerCidrs: [...peers],
    },
    direction: to === "out" ? RuleDirection.OUTBOUND : RuleDirection.INBOUND,
    tier: more?.tier ?? RuleTier.ADMIN,
    order: at + 1,
    action,
    domains: more?.domains ?? [],
    expiresUnixS: more?.expiresUnixS ?? 0,
  }));
  const policy = canonical(create(WorkloadPolicySchema, { version: 1n, mode, orderedRules }));
  return guestBody(policy);
}

/** Binds 10.244.0.1, 10.244.0.2 and so on. */
export function guests(
  rules: readonly GuestBinding["rules"][],
  more: Partial<GuestTable> = {},
): GuestTable {
  const bindings = new Map(
    rules.map((each, at) => [
      `10.244.${(at + 1) >> 8}.${(at + 1) & 255}`,
      { workload: `pod-${at + 1}`, rules: each },
    ]),
  );
  return { bindings, bodies: [], networks: ["10.244.0.0/24"], closesUnbound: true, ...more };
}

export function compile(source: GuestTable, before?: CompiledTable): CompiledTable {
  const compiled = compileTable(source, LINKS, before);
  if (!compiled.ok) throw new Error([...compiled.refused.values()].join());
  return compiled.table;
}

/** Returns distinct IPv4 peers. */
export const hosts = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => `10.0.${at >> 8}.${at & 255}/32`);
