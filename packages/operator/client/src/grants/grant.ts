/** A grant as people name it, and its rulesets. */
import { formatSelector } from "@ringwall/labels";
import {
  type Configuration,
  DOMAIN_PREFIX,
  type EntrySpec,
  formatTargets,
  grantNames,
  grantsByPath,
  type PeerSpec,
  type RulesetSpec,
  type SelectorSpec,
  WORKLOAD_LABEL,
} from "@ringwall/policy";
import { deadlineText } from "@ringwall/rendered";
import { toHex } from "@ringwall/wire";
import { rangesOfEntries } from "../explain/port-classes.ts";
import { bytesOf } from "../text/bytes.ts";
import { sha256 } from "../tree/blobs.ts";

/** What a grant allows. */
export interface Access {
  readonly from: readonly PeerSpec[];
  readonly to: readonly PeerSpec[];
  readonly entries: readonly EntrySpec[];
}

/** A grant in words. `from`, `to` and `port` are as `ringwall allow` takes them. */
export interface Grant {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly port: string;
  readonly expiresUnixS: number;
  readonly why: string;
  /** The names of its rulesets. */
  readonly rulesets: readonly string[];
}

/** The workloads that get a grant's inbound rule, and those that get its outbound rule. */
export interface GrantScopes {
  readonly inbound?: SelectorSpec | undefined;
  readonly outbound?: SelectorSpec | undefined;
}

/** Formats an access as text, and derives its id. The same access always gets the same one. */
export function nameAccess(access: Access): Pick<Grant, "id" | "from" | "to" | "port"> {
  const [from, to] = [peersText(access.from), peersText(access.to)];
  const port = formatTargets(rangesOfEntries(access.entries));
  return { id: toHex(sha256(bytesOf([from, to, port].join("\n")))).slice(0, 8), from, to, port };
}

/** Returns one ruleset for each of the scopes. */
export function grantRulesets(
  { from, to, entries }: Access,
  { inbound, outbound }: GrantScopes,
  { id, expiresUnixS, why: description }: Pick<Grant, "id" | "expiresUnixS" | "why">,
): RulesetSpec[] {
  const names = grantNames(id);
  const expires = deadlineText(expiresUnixS);
  const rules = (peers: readonly PeerSpec[]) => [{ name: "access", expires, peers, entries }];
  return [
    inbound && { name: names.inbound, description, scope: inbound, rules: rules(from) },
    outbound && { name: names.outbound, description, scope: outbound, outbound: rules(to) },
  ].filter((spec) => spec !== undefined);
}

/** Returns the grants of an authored configuration, starting with the one that ends first. */
export function findGrants(authored: Configuration): Grant[] {
  const byId = Map.groupBy(grantsByPath(authored).values(), ({ id }) => id);
  return Array.from(byId, ([id, parts]): Grant => {
    const specs = parts.map(({ spec }) => spec);
    const spec = specs.find(({ rules }) => rules?.length) ?? specs[0];
    const [inbound, outbound] = [spec?.rules?.[0], spec?.outbound?.[0]];
    const own = [{ workloads: spec?.scope ?? {} }];
    const access = {
      from: inbound?.peers ?? own,
      to: inbound ? own : (outbound?.peers ?? []),
      entries: (inbound ?? outbound)?.entries ?? [],
    };
    return {
      ...nameAccess(access),
      id,
      expiresUnixS: Math.max(...parts.map(({ expiresUnixS }) => expiresUnixS)),
      why: spec?.description ?? "",
      rulesets: specs.map(({ name }) => name).sort(),
    };
  }).sort((a, b) => a.expiresUnixS - b.expiresUnixS || (a.id < b.id ? -1 : 1));
}

function peersText(peers: readonly PeerSpec[]): string {
  const textOf = ({ workloads, cidr, domain, addressGroup = "" }: PeerSpec): string => {
    if (workloads !== undefined) return workloads[WORKLOAD_LABEL]?.[0] ?? formatSelector(workloads);
    return domain === undefined
      ? (cidr?.replace(HOST_LENGTH, "$1$2") ?? addressGroup)
      : DOMAIN_PREFIX + domain;
  };
  return peers.map(textOf).join(",");
}

const HOST_LENGTH = /^([\d.]+)\/32$|^(.*:.*)\/128$/;
