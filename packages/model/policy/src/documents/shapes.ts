import { ALERT_FORMATS, type AlertFormat, isWorkloadId } from "@ringwall/wire";
import { urlCredentialsProblem } from "../admission/alert-sinks.ts";
import { isAddress, isCidr } from "../cidr.ts";
import type { FindingRule } from "../finding.ts";
import type {
  ActionName,
  AlertSinkSpec,
  ConnectionTestSpec,
  EntrySpec,
  ModeName,
  PartySpec,
  PeerSpec,
  RuleSpec,
  SelectorSpec,
  ServiceSpec,
  SplitSpec,
  TierName,
} from "../model.ts";
import { DOMAIN_PREFIX, parseNamedDestination } from "../named-destination.ts";
import type { Cursor, Reader, Shape } from "./cursor.ts";
import type { Document, DocumentKind, DocumentSpecs } from "./document.ts";
import {
  expandPasted,
  expandPeer,
  joinRanges,
  keepPositions,
  withDashRanges,
} from "./pasted-forms.ts";
import {
  completePrefix,
  listOrText,
  readPorts,
  readSelectorText,
  shortEntry,
  split as splitText,
} from "./short-forms.ts";
import { readPeerText, refuseJoinedSelectors } from "./short-peers.ts";
import { readShortPorts } from "./short-ports.ts";

const text = (cursor: Cursor) => cursor.text();
const word = (rule: FindingRule) => (cursor: Cursor) => cursor.word(rule);
const paddedWord = (rule: FindingRule) => (cursor: Cursor) => cursor.paddedWord(rule);
const description = (cursor: Cursor) => (cursor.isEmpty ? undefined : cursor.text());
const labels = (cursor: Cursor) =>
  cursor.record((value, key) =>
    value.checkCharacters(key, "label-key") ? value.word("label-value") : undefined,
  );
const boolean = (cursor: Cursor) => cursor.boolean();
const tags = (cursor: Cursor) => cursor.record(text);
const requiredKey = <Value>(read: Reader<Value>) => ({ read });
const list =
  <Value>(read: Reader<Value>): Reader<Value[]> =>
  (cursor) =>
    cursor.list(read);
const map =
  <Spec>(shape: Shape<Spec>): Reader<Spec> =>
  (cursor) =>
    cursor.fields(shape);

/** A selector: a map from keys to a value or a list of values, or the text form. */
function selector(cursor: Cursor): SelectorSpec | undefined {
  if (!cursor.isText) {
    const terms = cursor.record((values, key) => {
      if (!values.checkCharacters(key, "label-key")) return undefined;
      if (values.isList) return values.list(word("label-value"));
      const value = values.word("label-value");
      return value === undefined ? undefined : [value];
    });
    // These keys represent operators, which only the text form may produce.
    for (const key of Object.keys(terms ?? {}).filter((each) => /^\*$|[!?]$/.test(each))) {
      const message = `label key "${key}" is invalid; write != and * as text, such as "app=* env!=lab"`;
      cursor.report("label-key", message, `${cursor.path}[${key}]`);
    }
    return terms;
  }
  return readSelectorText(cursor);
}

function tier(cursor: Cursor): TierName | undefined {
  const value = cursor.text();
  if (value === undefined || value === "admin" || value === "baseline") return value;
  const message = `unknown tier "${value}"; use admin or baseline, or omit it for an ordinary ruleset`;
  return cursor.report("tier", message);
}

function action(cursor: Cursor): ActionName | undefined {
  const value = cursor.text();
  if (value === undefined || value === "allow" || value === "deny" || value === "pass")
    return value;
  return cursor.report("action", `unknown action "${value}"; use allow, deny or pass`);
}

function mode(cursor: Cursor): ModeName | undefined {
  const value = cursor.text();
  if (value === "visibility" || value === "simulation" || value === "enforced") return value;
  const message = `unknown mode "${value}"; use visibility, simulation or enforced`;
  return value === undefined ? undefined : cursor.report("mode", message);
}

function alertFormat(cursor: Cursor): AlertFormat | undefined {
  const value = cursor.text();
  if (value === undefined) return undefined;
  const message = `unknown format "${value}"; use one of ${ALERT_FORMATS.join(", ")}`;
  return ALERT_FORMATS.find((known) => known === value) ?? cursor.report("format", message);
}

/** Reads a test's `from` or `to`: `outside`, a workload id, a prefix, an address, a name or a selector. */
function party(cursor: Cursor): PartySpec | undefined {
  const given = cursor.isText ? (cursor.text() ?? "") : "";
  if (given === "outside") return { outside: true };
  if (isWorkloadId(given)) return { workload: given };
  if (isAddress(given) || isCidr(given)) return { cidr: given };
  const expanded = expandPasted(cursor, given);
  if (expanded !== undefined) {
    const [cidr, ...more] = expanded;
    if (more.length === 0) return cidr === undefined ? undefined : { cidr };
    const message = `"${given}" is not one prefix; write a test for each of ${expanded.join(", ")}`;
    return cursor.report("test-party", message);
  }
  const domain = parseNamedDestination(given);
  if (given.startsWith(DOMAIN_PREFIX)) {
    const message = `"${given}" has no valid name; write domain:api.example.com or domain:*.example.com`;
    return domain === undefined ? cursor.report("test-party", message) : { domain };
  }
  // A host's full name in place of its id must not become a test of something else, which passes.
  if (domain !== undefined) {
    const message = `"${given}" is not a workload id or a selector; for a domain name, write ${DOMAIN_PREFIX}${domain}`;
    return cursor.report("selector-syntax", message);
  }
  const workloads = selector(cursor);
  return workloads && { workloads };
}

/** Reads a protocol with its ports: a map, or text such as `tcp/22`. */
function entry(cursor: Cursor): EntrySpec | undefined {
  if (cursor.isText) {
    const given = cursor.text() ?? "";
    const message = `"${given}" is not a protocol and port; write tcp/22, or a map with protocol and ports`;
    return shortEntry(withDashRanges(given)) ?? cursor.report("type", message);
  }
  return cursor.fields<EntrySpec>({
    protocol: requiredKey(paddedWord("protocol")),
    ports: (ports) => readPorts(ports, cursor.peekText("protocol") ?? ""),
    types: listOrText(paddedWord("icmp-type")),
  });
}

function prefix(cursor: Cursor): string | undefined {
  const given = cursor.paddedWord("cidr");
  return given === undefined ? undefined : completePrefix(given);
}

function domain(cursor: Cursor): string | undefined {
  if (cursor.isList)
    return cursor.report("type", "expected one name; write one peer for each domain");
  return cursor.isEmpty ? "" : cursor.paddedWord("domain")?.trim();
}

function interfaces(cursor: Cursor): string[] | undefined {
  // Admission refuses an empty list.
  if (cursor.isEmpty || (cursor.isText && cursor.text()?.trim() === "")) return [];
  return listOrText(paddedWord("interface"), (name) => name.trim())(cursor);
}

/** Reads a list of prefixes, or one text with several. */
function prefixes(cursor: Cursor): string[] | undefined {
  const expand = (at: Cursor, given: string | undefined) =>
    given === undefined ? [] : (expandPasted(at, given) ?? [completePrefix(given)]);
  const items = cursor.isText ? splitText(joinRanges(cursor.text() ?? "")) : [];
  const lists =
    items.length > 0
      ? items.map((item) => expand(cursor, item))
      : cursor.list((item) => expand(item, item.paddedWord("cidr")));
  return lists && keepPositions(lists);
}

/** Reads a list of peers, each a map or a text, or one peer as text. */
function peers(cursor: Cursor): PeerSpec[] | undefined {
  const read = (item: Cursor) => {
    const spec = item.isText ? readPeerText(item) : peer(item);
    return spec && expandPeer(item, spec);
  };
  if (cursor.isText) return read(cursor);
  refuseJoinedSelectors(cursor);
  const lists = cursor.list(read);
  return lists && keepPositions(lists);
}

function testPorts(cursor: Cursor): string[] | undefined {
  return listOrText(paddedWord("test-ports"), withDashRanges)(cursor);
}

const entries = list(entry);
const peer = map<PeerSpec>({
  workloads: selector,
  addressGroup: word("address-group-unknown"),
  cidr: prefix,
  domain,
  except: prefixes,
});

/** A rule or a Service, before its key `ports` has become part of its entries. */
type WithPorts<Spec> = Omit<Spec, "entries"> & {
  readonly ports?: readonly EntrySpec[];
  readonly entries?: readonly EntrySpec[];
};

/** Moves `ports` to the end of `entries`, where it changes the path of no finding. */
function withoutPorts<Spec extends WithPorts<object>>({
  ports,
  ...spec
}: Spec): Omit<Spec, "ports"> {
  return ports === undefined ? spec : { ...spec, entries: [...(spec.entries ?? []), ...ports] };
}

function rule(cursor: Cursor): RuleSpec | undefined {
  const read = cursor.fields(RULE);
  return read && withoutPorts(read);
}

const RULE: Shape<WithPorts<RuleSpec>> = {
  id: word("id"),
  name: text,
  description,
  enabled: boolean,
  expires: (cursor) => cursor.paddedWord("expires")?.trim(),
  direction: paddedWord("direction"),
  action,
  peers: requiredKey(peers),
  interfaces,
  ports: readShortPorts,
  services: listOrText(word("service-unknown")),
  entries,
};

/** Reads a split. A fallback needs no weight, and gets the weight 0. */
function split(cursor: Cursor): SplitSpec | undefined {
  const read = cursor.fields<Omit<SplitSpec, "weight"> & Partial<Pick<SplitSpec, "weight">>>({
    // An invalid weight has its own finding, and must not also count as missing.
    weight: (weight) => weight.unsigned() ?? 0,
    tags: requiredKey(tags),
    fallback: boolean,
  });
  if (read === undefined) return undefined;
  if (read.weight === undefined && !read.fallback) cursor.reportMissing("weight");
  return { weight: 0, ...read };
}

const test = map<ConnectionTestSpec>({
  from: requiredKey(party),
  to: requiredKey(party),
  allowed: testPorts,
  denied: testPorts,
});

type WrittenSpecs = Omit<DocumentSpecs, "Service"> & { readonly Service: WithPorts<ServiceSpec> };

/** Schema of each document kind, without the `kind` key. */
const SHAPES: { readonly [Kind in DocumentKind]: Shape<WrittenSpecs[Kind]> } = {
  Ruleset: {
    name: requiredKey(word("name")),
    description,
    enabled: boolean,
    tier,
    priority: (priority) => priority.unsigned(),
    scope: requiredKey(selector),
    rules: list(rule),
    outbound: list(rule),
  },
  Service: { name: requiredKey(word("name")), description, ports: readShortPorts, entries },
  AddressGroup: { name: requiredKey(word("name")), description, cidrs: requiredKey(prefixes) },
  TrafficRoute: {
    mesh: text,
    namespace: word("name"),
    name: requiredKey(word("name")),
    description,
    sources: requiredKey(list(tags)),
    destinations: requiredKey(list(tags)),
    split: requiredKey(list(split)),
    clusterIP: boolean,
    refuseFailing: boolean,
    resetConnections: boolean,
    singleEndpoint: boolean,
  },
  Inventory: {
    name: requiredKey(word("name")),
    description,
    workload: word("workload-id"),
    selector,
    labels,
    mode,
    outbounds: listOrText(text),
  },
  Containers: {
    name: requiredKey(word("name")),
    description,
    project: requiredKey(word("project")),
    hosts: requiredKey(selector),
    labels,
    mode,
    namespace: word("namespace"),
    outbounds: listOrText(text),
  },
  KubernetesPolicies: {
    name: requiredKey(word("name")),
    description,
    scope: requiredKey(selector),
    domainNames: boolean,
  },
  AlertSink: {
    name: requiredKey(word("name")),
    description,
    url: requiredKey(text),
    format: alertFormat,
    events: listOrText(text),
  },
  ConnectionTests: { name: requiredKey(word("name")), description, tests: requiredKey(list(test)) },
};

/** Reads a document of the given kind. Returns undefined, with a finding, if it is not a map. */
export function readShape(kind: DocumentKind, cursor: Cursor): Document | undefined {
  const read = cursor.fields<{ readonly kind: string }>({
    kind: requiredKey(text),
    ...SHAPES[kind],
  });
  if (read === undefined) return undefined;
  const { kind: _, ...spec } = read;
  // `SHAPES[kind]` yields the spec of that kind.
  const document = { kind, spec: withoutPorts(spec) } as Document;
  // The finding about a key in the singular shows the right form already.
  if (kind === "Service" && !cursor.hasKey("ports", "entries", "port", "entry"))
    cursor.reportMissing("ports");
  if (document.kind === "AlertSink") checkKeyIsSecret(document.spec, cursor);
  return document;
}

/** Admission would be too late for this check: by then the CLI has uploaded the file with its key. */
function checkKeyIsSecret(
  { url, format = "ringwall" }: Partial<AlertSinkSpec>,
  cursor: Cursor,
): void {
  if (url === undefined || url.startsWith("secret:")) return;
  if (format === "ringwall" || format === "alertmanager") {
    const problem = urlCredentialsProblem(url);
    if (problem !== undefined) cursor.report("url", problem, "url");
    return;
  }
  const secret = format === "pagerduty" ? "integration key" : "webhook URL";
  const message = `format ${format} needs secret:NAME; put the ${secret} in the file NAME of the server's --alert-secrets-dir`;
  cursor.report("url", message, "url");
}
