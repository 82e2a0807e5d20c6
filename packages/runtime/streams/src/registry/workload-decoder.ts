import { Buffer } from "node:buffer";
import { fromBinary } from "@bufbuild/protobuf";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { type EndpointRow, type WorkloadRecord, WorkloadRecordSchema } from "@ringwall/wire";

const { field } = WorkloadRecordSchema;
const ID = field.id.number;
const LABELS = field.labels.number;
const ADDRESSES = field.addresses.number;
const ATTRIBUTES = field.attributes.number;
const TIME = field.timeUnixMs.number;
const KEYS = field.keys.number;
const HOST = field.host.number;
const INSTANCE = field.instance.number;
const NODE = field.node.number;

/** Longer bytes are rarely shared, and keeping them as a key would double their size. */
const MAX_KEY_LENGTH = 4_096;

/** The tables last for at least this many records, and for two for each workload. */
const MIN_LIFE = 5_000;

const NONE: never[] = [];
Object.freeze(NONE);

type Entry = [key: string, value: string];

/**
 * Decodes the records of a fleet. Replicas differ only in a few short fields. All their other fields
 * are decoded once, into a *template*, and their records share its parts, which are frozen.
 */
export class WorkloadDecoder {
  readonly #fleetSize: () => number;
  /** By the bytes of their fields. */
  readonly #templates = new Map<string, WorkloadRecord>();
  /** By their bytes. They are not in the template, because each pod of a StatefulSet has its own. */
  readonly #labels = new Map<string, WorkloadRecord["labels"]>();
  /** Rows of different templates still share these, which take up to 12 KB each in V8. */
  readonly #portClasses = new Map<string, EndpointRow["portClasses"]>();
  readonly #strings = new Map<string, string>();
  #decoded = 0;

  constructor(fleetSize: () => number) {
    this.#fleetSize = fleetSize;
  }

  /** Returns a record that equals the one from `fromBinary`. Throws if the bytes are malformed. */
  decode(bytes: Uint8Array): WorkloadRecord {
    this.#age();
    const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
    const reader = new BinaryReader(bytes);
    const [addresses, keys]: [string[], string[]] = [[], []];
    const attributes: Entry[] = [];
    let [id, host, instance, node, labels, template] = ["", "", "", "", "", ""];
    let timeUnixMs = 0n;
    while (reader.pos < reader.len) {
      const start = reader.pos;
      const [number, wireType] = reader.tag();
      if (number === ID) id = reader.string(true);
      else if (number === ADDRESSES) addresses.push(reader.string(true));
      else if (number === ATTRIBUTES) attributes.push(readEntry(reader));
      else if (number === TIME) timeUnixMs = BigInt(reader.uint64());
      else if (number === KEYS) keys.push(reader.string(true));
      else if (number === HOST) host = this.#string(reader.string(true));
      else if (number === INSTANCE) instance = reader.string(true);
      else if (number === NODE) node = this.#string(reader.string(true));
      else {
        reader.skip(wireType, number);
        if (number === LABELS) labels += text.slice(start, reader.pos);
        else template += text.slice(start, reader.pos);
      }
    }
    return {
      ...intern(this.#templates, template, this.#readTemplate),
      id,
      labels: intern(this.#labels, labels, this.#readLabels),
      addresses: compact(addresses),
      attributes: Object.fromEntries(attributes),
      timeUnixMs,
      keys: compact(keys),
      host,
      instance,
      node,
    };
  }

  /** The tables also hold the parts of former records, such as the labels of every Job. */
  #age(): void {
    this.#decoded += 1;
    if (this.#decoded < Math.max(MIN_LIFE, 2 * this.#fleetSize())) return;
    this.#decoded = 0;
    for (const table of [this.#templates, this.#labels, this.#portClasses, this.#strings])
      table.clear();
  }

  readonly #readTemplate = (text: string): WorkloadRecord => {
    // The copy saves 1.4 KB, because V8 keeps the fields of a decoded message in a hash table.
    const template = { ...fromBinary(WorkloadRecordSchema, bytesOf(text)) };
    for (const row of [...template.rows, ...template.withheldRows]) {
      const { portClasses } = row;
      row.portClasses = intern(this.#portClasses, JSON.stringify(portClasses), () => portClasses);
    }
    const fields: Record<string, unknown> = template;
    for (const [name, value] of Object.entries(fields))
      if (Array.isArray(value)) fields[name] = Object.freeze(compact(value));
    return template;
  };

  readonly #readLabels = (text: string): WorkloadRecord["labels"] => {
    const reader = new BinaryReader(bytesOf(text));
    const labels: Entry[] = [];
    while (reader.pos < reader.len) {
      reader.tag();
      const [key, value] = readEntry(reader);
      labels.push([key, this.#string(value)]);
    }
    return Object.freeze(Object.fromEntries(labels));
  };

  #string(text: string): string {
    return this.#strings.getOrInsert(text, text);
  }
}

/** Reads one entry of a map of strings. */
function readEntry(reader: BinaryReader): Entry {
  const length = reader.uint32();
  const entry: Entry = ["", ""];
  for (const end = reader.pos + length; reader.pos < end;) {
    const [number, wireType] = reader.tag();
    if (number <= entry.length) entry[number - 1] = reader.string(true);
    else reader.skip(wireType, number);
  }
  return entry;
}

function intern<Value>(
  table: Map<string, Value>,
  key: string,
  make: (key: string) => Value,
): Value {
  return key.length > MAX_KEY_LENGTH ? make(key) : table.getOrInsertComputed(key, make);
}

function bytesOf(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "latin1"));
}

/** Returns an equal list without the spare capacity of an array that has grown. */
function compact<Item>(list: readonly Item[]): Item[] {
  return list.length === 0 ? NONE : list.slice();
}
