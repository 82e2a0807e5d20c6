import { LabelsError, parseWildcardSelector } from "@ringwall/labels";
import { isWorkloadId } from "@ringwall/wire";
import { isAddress, isCidr } from "../cidr.ts";
import type {
  ActionName,
  ConnectionTestSpec,
  EntrySpec,
  ModeName,
  PartySpec,
  PeerSpec,
  RuleSpec,
  SelectorSpec,
  SplitSpec,
  TierName,
} from "../model.ts";
import type { Cursor, Reader, Shape } from "./cursor.ts";
import type { Document, DocumentKind, DocumentSpecs } from "./document.ts";

const text = (cursor: Cursor) => cursor.text();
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
    const terms = cursor.record((values) => {
      if (values.isList) return values.list(text);
      const value = values.text();
      return value === undefined ? undefined : [value];
    });
    // These keys represent operators, which only the text form may produce.
    for (const key of Object.keys(terms ?? {}).filter((each) => /^\*$|[!?]$/.test(each))) {
      const message = `label key "${key}" is invalid; write != and * as text, such as "app=* env!=lab"`;
      cursor.report("label-key", message, `${cursor.path}[${key}]`);
    }
    return terms;
  }
  try {
    // Admission decides where the term `*` is allowed.
    return parseWildcardSelector(cursor.text() ?? "");
  } catch (error) {
    if (error instanceof LabelsError) return cursor.report("selector-syntax", error.message);
    throw error;
  }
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

/** Reads a test's `from` or `to`: `outside`, a workload id, a prefix, an address or a selector. */
function party(cursor: Cursor): PartySpec | undefined {
  const given = cursor.isText ? (cursor.text() ?? "") : "";
  if (given === "outside") return { outside: true };
  if (isWorkloadId(given)) return { workload: given };
  if (isAddress(given) || isCidr(given)) return { cidr: given };
  const workloads = selector(cursor);
  return workloads && { workloads };
}

const textOrDigits = (cursor: Cursor) => cursor.textOrDigits();
const entries = list(
  map<EntrySpec>({
    protocol: requiredKey(textOrDigits),
    ports: list(textOrDigits),
    types: list(textOrDigits),
  }),
);
const peer = map<PeerSpec>({
  workloads: selector,
  addressGroup: text,
  cidr: text,
  except: list(text),
});

const rule = map<RuleSpec>({
  id: text,
  name: text,
  enabled: boolean,
  direction: text,
  action,
  peers: requiredKey(list(peer)),
  services: list(text),
  entries,
});

const split = map<SplitSpec>({
  weight: requiredKey((weight) => weight.unsigned()),
  tags: requiredKey(tags),
});

const test = map<ConnectionTestSpec>({
  from: requiredKey(party),
  to: requiredKey(party),
  allowed: list(text),
  denied: list(text),
});

/** Schema of each document kind, without the `kind` key. */
const SHAPES: { readonly [Kind in DocumentKind]: Shape<DocumentSpecs[Kind]> } = {
  Ruleset: {
    name: requiredKey(text),
    enabled: boolean,
    tier,
    priority: (priority) => priority.unsigned(),
    scope: requiredKey(selector),
    rules: list(rule),
    outbound: list(rule),
  },
  Service: { name: requiredKey(text), entries: requiredKey(entries) },
  AddressGroup: { name: requiredKey(text), cidrs: requiredKey(list(text)) },
  TrafficRoute: {
    mesh: text,
    namespace: text,
    name: requiredKey(text),
    sources: requiredKey(list(tags)),
    destinations: requiredKey(list(tags)),
    split: requiredKey(list(split)),
  },
  Inventory: {
    name: requiredKey(text),
    workload: text,
    selector,
    labels: tags,
    mode,
    outbounds: list(text),
  },
  AlertSink: { name: requiredKey(text), url: requiredKey(text), events: list(text) },
  ConnectionTests: { name: requiredKey(text), tests: requiredKey(list(test)) },
};

/** Reads a document of the given kind. Returns undefined, with a finding, if it is not a map. */
export function readShape(kind: DocumentKind, cursor: Cursor): Document | undefined {
  const read = cursor.fields<{ readonly kind: string }>({
    kind: requiredKey(text),
    ...SHAPES[kind],
  });
  if (read === undefined) return undefined;
  const { kind: _, ...spec } = read;
  return { kind, spec } as Document; // `SHAPES[kind]` yields the spec of that kind.
}
