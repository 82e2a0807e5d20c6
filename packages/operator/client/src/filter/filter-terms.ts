import { expandPrefixes, matchesDomain, normalizeDomain } from "@ringwall/addresses";
import { OperatorError } from "@ringwall/basics";
import { containsCidr, isAddress, isCidr, QUARANTINE_LABEL } from "@ringwall/policy";
import { readPrefixes } from "../text/read-prefixes.ts";

/** The fields that a filter can match. The remote end of a flow may be no workload, with an empty id. */
export interface FilterableWorkload {
  readonly id: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly mode: string;
  readonly state: string;
  /** If true, the state STOPPED matches too. */
  readonly stopped?: boolean;
  /** Addresses or prefixes. */
  readonly addresses?: readonly string[];
  /** The id of a pod's node or of a guest's host. */
  readonly node?: string;
  readonly agentVersion?: string;
  /** True if only flow records name it, so that just its id and labels are known. */
  readonly isDeleted?: boolean;
  /** Only for the remote end of a flow. */
  readonly addressGroup?: string;
  /** The domain names of a flow's destination. */
  readonly names?: readonly string[];
}

/** One alternative of a term without `=`. */
export type FilterWord =
  | { readonly kind: "address"; readonly prefixes: readonly string[] }
  | { readonly kind: "group"; readonly name: string }
  | {
      /** `id` matches a whole id. `part` also matches part of an id, and a node's whole name. */
      readonly kind: "id" | "part";
      readonly id: string;
      readonly domain: string;
    };

const GROUP = /^group:(.+)$/;
/** Ids have no dots or colons, so such a word can only be meant as an address. */
const ADDRESS = /^\d+\.[\d./-]*$|^\d+(\.\d+){3}\/|:/;
const SPACES_AROUND = /\s*(?:(!)\s*)?([=|])\s*/g;

/** Splits a filter into its terms. */
export function splitTerms(text: string): string[] {
  // An address range may have spaces around its dash.
  if (expandPrefixes(text) !== undefined) return [text.replace(/\s+/g, "")];
  return text
    .replace(SPACES_AROUND, "$1$2")
    .split(/[\s,]+/)
    .filter((term) => term !== "");
}

/** Parses a word. `isId` tells whether a workload has that id. Throws OperatorError `usage`. */
export function parseWord(text: string, isId: (id: string) => boolean): FilterWord {
  const [, group] = GROUP.exec(text) ?? [];
  if (group !== undefined) return { kind: "group", name: group };
  if (ADDRESS.test(text)) return { kind: "address", prefixes: parsePrefixes(text) };
  // The id of the pod `shop/web.1` is `shop_web__1`, and that of the node `n1.lan` is `n1__lan`.
  const id = text.toLowerCase().replace("/", "_").replaceAll(".", "__");
  return { kind: isId(id) ? "id" : "part", id, domain: normalizeDomain(text) };
}

function parsePrefixes(text: string): readonly string[] {
  // Logs put an IPv6 address in brackets, or add its zone.
  const prefixes = readPrefixes(text.replace(/^\[(.*)\]$/, "$1").replace(/(:.*)%[\w.-]+$/, "$1"));
  if (prefixes.every((each) => isAddress(each) || isCidr(each))) return prefixes;
  throw new OperatorError("usage", `"${text}" is not a valid address or prefix`);
}

/** True if a workload, or the remote end of a flow, matches a word. */
export function matchesWord(word: FilterWord, subject: FilterableWorkload): boolean {
  const { id, node, addresses = [], names = [] } = subject;
  if (word.kind === "group") return subject.addressGroup === word.name;
  if (word.kind === "address") {
    // A host may have recorded only the network of a flow's address.
    return word.prefixes.some((prefix) =>
      addresses.some((each) => containsCidr(prefix, each) || containsCidr(each, prefix)),
    );
  }
  if (id === word.id || names.some((name) => matchesDomain(word.domain, name))) return true;
  if (word.kind === "id") return false;
  if (word.id === "quarantined" && Object.hasOwn(subject.labels, QUARANTINE_LABEL)) return true;
  // `example.com` must not match the id of the node `n1.example.com`.
  const isDomain = word.domain.includes(".") && !word.domain.includes("/");
  return node === word.id || (!isDomain && id.includes(word.id));
}
