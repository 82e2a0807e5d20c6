import { type BodyDigest, EnforcementMode } from "@ringwall/wire";
import {
  ALLOW_CHAIN,
  BODY_CHAIN,
  CUT_SETS,
  DENIED_SETS,
  INPUT_CHAIN,
  modeOfComment,
  type Ruleset,
  TABLE,
} from "./ruleset.ts";

/** Everything but members of sets, counts and handles: a text for each `chain NAME`, `set NAME` and so on. */
export type Frame = ReadonlyMap<string, string>;

/** The table as `nft -j list table` prints it. */
export interface LiveTable {
  readonly frame: Frame;
  /** Digest of the body that was installed; undefined if the table does not say. */
  readonly body: BodyDigest | undefined;
  /**
   * Mode that its last rule stands for; unspecified if the table does not say, is switched off, or has rules of
   * somebody else, which may let in anybody.
   */
  readonly mode: EnforcementMode;
  /** `chain comment` of each rule in order. */
  readonly rules: readonly string[];
  /** Members of each set that the agent fills. */
  readonly members: ReadonlyMap<string, readonly unknown[]>;
  /** Packets per comment in the chains of allow rules. */
  readonly packets: ReadonlyMap<string, bigint>;
  /** Packets per comment in the other chains, added up. */
  readonly otherPackets: ReadonlyMap<string, bigint>;
}

/**
 * Lists the table, with `-t` without the members of its sets. nft 1.0 fetches those all the same, 0.2 s for
 * 60,000, unless a ruleset is listed, too: hence one that is empty on nearly every host, and is passed over.
 */
export const LIST_TERSELY = `list ruleset arp ; list table ${TABLE}`;

type Fields = Readonly<Record<string, unknown>>;

const FLOW_SETS: ReadonlySet<string> = new Set([
  ...Object.values(DENIED_SETS),
  ...Object.values(CUT_SETS),
]);

/** Reads the JSON of the last listing that nft printed. Throws SyntaxError on text that is none. */
export function readLiveTable(printed: string): LiveTable {
  const document: unknown = JSON.parse(printed.slice(printed.trimEnd().lastIndexOf("\n") + 1));
  const list = isFields(document) && Array.isArray(document.nftables) ? document.nftables : [];
  const frame = new Map<string, string>();
  const rules: string[] = [];
  const members = new Map<string, readonly unknown[]>();
  const packets = new Map<string, bigint>();
  const otherPackets = new Map<string, bigint>();
  let body: BodyDigest | undefined;
  let mode: EnforcementMode = EnforcementMode.UNSPECIFIED;
  let isChanged = false;
  for (const entry of list) {
    const [[kind, value] = ["", undefined]] = isFields(entry) ? Object.entries(entry) : [];
    if (!isFields(value) || kind === "metainfo") continue;
    const name = textOf(value.name);
    if (kind === "chain" && name.startsWith(BODY_CHAIN)) {
      // Whatever stands there is compared with a digest; it is not used as one before.
      body = name.slice(BODY_CHAIN.length) as BodyDigest;
      continue;
    }
    if (kind === "set" && !FLOW_SETS.has(name)) {
      members.set(name, Array.isArray(value.elem) ? value.elem : []);
    }
    // The agent gives its table no flags, and releases of nft name the one that switches it off differently.
    if (kind === "table") isChanged ||= value.flags !== undefined;
    if (kind === "rule") {
      const comment = textOf(value.comment);
      rules.push(`${textOf(value.chain)} ${comment}`);
      // Of the agent's own rules only those that lead to endpoints have no comment.
      isChanged ||= comment === "" && !/^route\d/.test(textOf(value.chain));
      if (value.chain === INPUT_CHAIN) mode = modeOfComment(comment);
      const counts = textOf(value.chain).startsWith(ALLOW_CHAIN) ? packets : otherPackets;
      counts.set(comment, (counts.get(comment) ?? 0n) + packetsOf(value.expr));
    }
    const part = kind === "rule" ? `chain ${textOf(value.chain)}` : `${kind} ${name}`;
    frame.set(part, `${frame.get(part) ?? ""}${JSON.stringify(value, withoutMoving)}`);
  }
  if (isChanged) mode = EnforcementMode.UNSPECIFIED;
  return { frame, body, mode, rules, members, packets, otherPackets };
}

/** `chain comment` of each rule as a ruleset says it. */
export function ruleNames(ruleset: Ruleset): readonly string[] {
  return ruleset.chains.flatMap(({ name, rules }) =>
    rules.map((rule) => `${name} ${/ comment "([^"]*)"$/.exec(rule)?.[1] ?? ""}`),
  );
}

/** Handles, counts and members change without anybody's doing. */
function withoutMoving(key: string, value: unknown): unknown {
  if (key === "handle" || key === "elem") return undefined;
  return key === "counter" && isFields(value) ? null : value;
}

function packetsOf(expressions: unknown): bigint {
  for (const expression of Array.isArray(expressions) ? expressions : []) {
    const counter = isFields(expression) ? expression.counter : undefined;
    if (isFields(counter) && typeof counter.packets === "number") return BigInt(counter.packets);
  }
  return 0n;
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/** True for an object that is no list. */
export function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
