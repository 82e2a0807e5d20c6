import { LabelsError, parseSelector } from "@ringwall/labels";
import { isWorkloadId } from "@ringwall/wire";
import { isAddress, isCidr } from "../cidr.ts";
import type {
  ConnectionTestSpec,
  EntrySpec,
  ModeName,
  PartySpec,
  PeerSpec,
  RuleSpec,
  SelectorSpec,
  SplitSpec,
} from "../model.ts";
import type { Cursor, Reader, Shape } from "./cursor.ts";
import type { Document, DocumentKind, DocumentSpecs } from "./document.ts";

const text = (cursor: Cursor) => cursor.text();
const boolean = (cursor: Cursor) => cursor.boolean();
const tags = (cursor: Cursor) => cursor.record(text);
const must = <Value>(read: Reader<Value>) => ({ read });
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
    return cursor.record((values) => {
      if (values.isList) return values.list(text);
      const value = values.text();
      return value === undefined ? undefined : [value];
    });
  }
  try {
    return parseSelector(cursor.text() ?? "");
  } catch (error) {
    if (error instanceof LabelsError) return cursor.fault("selector-syntax", error.message);
    throw error;
  }
}

function mode(cursor: Cursor): ModeName | undefined {
  const value = cursor.text();
  if (value === "visibility" || value === "simulation" || value === "enforced") return value;
  const message = `unknown mode "${value}"; use visibility, simulation or enforced`;
  return value === undefined ? undefined : cursor.fault("mode", message);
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

const ports = list((port) => port.textOrDigits());
const entries = list(map<EntrySpec>({ protocol: must(text), ports }));
const peer = map<PeerSpec>({ workloads: selector, addressGroup: text, cidr: text });

const rule = map<RuleSpec>({
  id: text,
  name: text,
  enabled: boolean,
  direction: text,
  peers: must(list(peer)),
  services: list(text),
  entries,
});

const split = map<SplitSpec>({ weight: must((weight) => weight.unsigned()), tags: must(tags) });

const test = map<ConnectionTestSpec>({
  from: must(party),
  to: must(party),
  allowed: list(text),
  denied: list(text),
});

/** Schema of each document kind, without the `kind` key. */
const SHAPES: { readonly [Kind in DocumentKind]: Shape<DocumentSpecs[Kind]> } = {
  Ruleset: {
    name: must(text),
    enabled: boolean,
    scope: must(selector),
    rules: must(list(rule)),
  },
  Service: { name: must(text), entries: must(entries) },
  AddressGroup: { name: must(text), cidrs: must(list(text)) },
  TrafficRoute: {
    mesh: text,
    namespace: text,
    name: must(text),
    sources: must(list(tags)),
    destinations: must(list(tags)),
    split: must(list(split)),
  },
  Inventory: {
    name: must(text),
    workload: text,
    selector,
    labels: tags,
    mode,
    outbounds: list(text),
  },
  AlertSink: { name: must(text), url: must(text), events: list(text) },
  ConnectionTests: { name: must(text), tests: must(list(test)) },
};

/** Reads a document of the given kind. Returns undefined, with a finding, if it is not a map. */
export function readShape(kind: DocumentKind, cursor: Cursor): Document | undefined {
  const read = cursor.fields<{ readonly kind: string }>({ kind: must(text), ...SHAPES[kind] });
  if (read === undefined) return undefined;
  const { kind: _, ...spec } = read;
  return { kind, spec } as Document; // `SHAPES[kind]` yields the spec of that kind.
}
