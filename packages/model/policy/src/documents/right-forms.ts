/** What an error about a document's shape tells its author to write instead. */
import { unknownKeyMessage } from "@ringwall/text-formats";
import { DOCUMENT_TYPES, type DocumentKind } from "./document.ts";

const RULES = "[{ peers: [role=web], ports: [8080] }]";

/** A valid value for each key of every kind of document. */
export const RIGHT_FORMS: Readonly<Record<string, string>> = {
  action: "allow",
  addressGroup: "office",
  allowed: "[8080/tcp]",
  cidr: "10.20.0.0/16",
  cidrs: "[10.20.0.0/16]",
  clusterIP: "true",
  denied: "[5432/tcp]",
  description: "ticket OPS-12",
  destinations: "[{ service: shop/api }]",
  direction: "inbound",
  domain: "api.example.com",
  domainNames: "true",
  enabled: "false",
  entries: "[tcp/22, icmp]",
  events: "[host-offline]",
  except: "[10.20.1.0/24]",
  fallback: "true",
  format: "alertmanager",
  expires: "2030-03-01T18:00Z",
  from: "role=web",
  hosts: "role=docker",
  id: "0b8f3c1e-5d2a-4e7b-9c64-1a2b3c4d5e6f",
  interfaces: "[wg0]",
  kind: "Ruleset",
  labels: "{ env: prod }",
  mesh: "default",
  mode: "enforced",
  name: "my-name",
  namespace: "shop",
  outbound: RULES,
  outbounds: "[shop/api]",
  peers: "[role=web, 10.20.0.0/16]",
  ports: "[8080]",
  priority: "500",
  project: "shop",
  protocol: "tcp",
  refuseFailing: "true",
  resetConnections: "true",
  rules: RULES,
  scope: "role=api",
  selector: "role=api",
  services: "[postgres]",
  singleEndpoint: "true",
  sources: "[{ role: web }]",
  split: "[{ weight: 100, tags: { service: shop/api } }]",
  tags: "{ service: shop/api }",
  tests: "[{ from: role=web, to: role=api, allowed: [8080/tcp] }]",
  tier: "admin",
  to: "role=api",
  types: "[echo-request]",
  url: "secret:pager",
  weight: "100",
  workload: "web-1",
  workloads: "role=web",
};

const SOURCE = ["from", "source", "sources", "src"];
const DESTINATION = ["to", "destination", "destinations", "dst"];

/** For each key, the words that other tools use for it. The first that is valid in a map wins. */
const OTHER_WORDS: Readonly<Record<string, readonly string[]>> = {
  peers: [...SOURCE, ...DESTINATION, "workloads", "cidr", "cidrs", "selector", "domain"],
  scope: [...DESTINATION, "selector", "target", "targets", "podselector", "hosts", "workloads"],
  rules: ["ingress", "inbound", "allow", "acls"],
  outbound: ["egress", "outbounds"],
  from: SOURCE,
  to: DESTINATION,
  sources: SOURCE,
  destinations: DESTINATION,
  split: ["backends", "backendrefs", "weights"],
  cidrs: ["addresses", "ips", "networks", "subnets"],
  cidr: ["address", "ip", "network", "subnet", "ipblock"],
  workloads: ["selector", "labels", "podselector", "matchlabels"],
  addressGroup: ["group"],
  allowed: ["allow", "accept", "ports"],
  denied: ["deny"],
  hosts: ["selector", "scope"],
  selector: ["scope", "hosts"],
  workload: ["host", "id"],
  description: ["comment", "note"],
};

/** Kinds that people guess, in lower case and without separators. */
const OTHER_KINDS: Readonly<Record<string, DocumentKind>> = {
  rule: "Ruleset",
  policy: "Ruleset",
  acl: "Ruleset",
  route: "TrafficRoute",
  test: "ConnectionTests",
  group: "AddressGroup",
};

/** No document registers a host. */
const HOST_KINDS = ["host", "workload", "server", "machine"];
const IMPORT_ADVICE = "register hosts and their addresses with `ringwall import csv FILE --apply`";

/** Returns a key with a valid value, such as `ports: [8080]`. */
export function rightForm(key: string): string {
  return `${key}: ${RIGHT_FORMS[key]}`;
}

/** Returns the right form of the key that a path lies in, or undefined for the document itself. */
export function rightFormAt(path: string): string | undefined {
  // The key of a label, in brackets, can have dots too.
  const key = /(\w+)$/.exec(path.replace(/\[\D.*$/s, "").replace(/(\[\d+\])+$/, ""))?.[1];
  return key !== undefined && Object.hasOwn(RIGHT_FORMS, key) ? rightForm(key) : undefined;
}

/** What to say about an unknown key. */
export interface KeyAdvice {
  readonly message: string;
  /** The key that was meant, which the message shows. */
  readonly meant?: string;
}

/** Explains a key that is not among the `known` ones of the map at `path`. */
export function adviseOnKey(key: string, known: readonly string[], path: string): KeyAdvice {
  const advice = misplacedKeyAdvice(key, known, path);
  if (advice !== undefined) return { message: `unknown key "${key}"; ${advice}` };
  const meant =
    known.find((each) => stem(each) === stem(key)) ??
    Object.keys(OTHER_WORDS).find(
      (each) => known.includes(each) && OTHER_WORDS[each]?.includes(key.toLowerCase()),
    );
  if (meant !== undefined)
    return { message: `unknown key "${key}"; write ${rightForm(meant)}`, meant };
  const isPeer = known.includes("addressGroup");
  const label = isPeer ? `; for a label, write the peer as ${key}=VALUE` : "";
  return { message: `${unknownKeyMessage(key, known)}${label}` };
}

/** Returns advice for a key that no renaming can correct. */
function misplacedKeyAdvice(
  key: string,
  known: readonly string[],
  path: string,
): string | undefined {
  // In `{ports: 80,443}`, the comma ends the value and 443 becomes a key.
  if (/^\d/.test(key)) return "write lists in brackets, such as [80, 443]";
  if (path === "" && ["apiVersion", "metadata", "spec"].includes(key))
    return "write name and all other keys at the top, beside kind";
  if (known.includes("rules") && [...SOURCE, "peers", "ports", "port", "services"].includes(key))
    return `it belongs in a rule, as in ${rightForm("rules")}`;
  if (known.includes("workload") && /^(?:address(?:es)?|ips?)$/i.test(key)) return IMPORT_ADVICE;
  if (key === "protocol" && known.includes("ports"))
    return "write the protocol with each port, as in ports: [8080/tcp, 53/udp]";
  if (known.includes("peers")) {
    // Renamed to `peers`, the workloads' own end would become the other end.
    const isInbound = path.startsWith("rules[");
    if ((isInbound ? DESTINATION : SOURCE).includes(key))
      return `the ruleset names the ${isInbound ? "destinations" : "sources"}, as in ${rightForm("scope")}`;
  }
  return undefined;
}

/** Explains a `kind` that is missing or unknown. */
export function adviseOnKind(written: string | undefined): string {
  const kinds = Object.keys(DOCUMENT_TYPES);
  const known = `known kinds are ${kinds.join(", ")}`;
  if (written === undefined)
    return `key "kind" is missing or not text; write ${rightForm("kind")}, or another; ${known}`;
  const word = stem(written);
  if (HOST_KINDS.includes(word))
    return `unknown kind "${written}"; ${IMPORT_ADVICE}, or for labels alone write kind: Inventory`;
  const meant =
    kinds.find((kind) => stem(kind) === word) ??
    (Object.hasOwn(OTHER_KINDS, word) ? OTHER_KINDS[word] : undefined);
  return `unknown kind "${written}"; ${meant === undefined ? known : `write kind: ${meant}`}`;
}

/** Returns a word without its case, separators and plural. */
function stem(word: string): string {
  return word.toLowerCase().replace(/[-_ ]/g, "").replace(/ies$/, "y").replace(/s$/, "");
}
