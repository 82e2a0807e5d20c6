import type { Isolation, WorkloadSpec } from "@ringwall/policy";
import type { WireWriter } from "@ringwall/rendered";
import { inboundTags, SERVICE_TAG, selectorMatches, type Tags, tagsText } from "@ringwall/routes";
import type { LabelIndex } from "../labels/label-index.ts";
import { Interner } from "../store/interner.ts";
import { SetMultimap } from "../store/set-multimap.ts";
import type { StringInterner } from "../store/string-interner.ts";
import { StringSets } from "../store/string-sets.ts";
import { isIpv6Endpoint, readServed } from "./served.ts";

/** The endpoints that match one set of tags. */
export interface Bucket {
  /** Id of the bucket's endpoint set. */
  readonly set: number;
  readonly tags: Tags;
  readonly service: string;
  /** Number of IPv4 and IPv6 endpoints. */
  v4: number;
  v6: number;
}

interface Entry extends Bucket {
  /** Number of service rows that provide each endpoint. */
  readonly counts: Map<number, number>;
  readonly touched: Set<number>;
}

/** Domain-separation byte that precedes an EndpointSet when it is hashed. */
const ENDPOINT_SET_TYPE = 2;

interface EndpointBucketsDeps {
  readonly labels: LabelIndex;
  readonly texts: StringInterner;
  readonly writer: WireWriter;
  readonly quarantines: { readonly isolation: Isolation };
  specOf(workload: number): WorkloadSpec | undefined;
  labelSetOf(workload: number): number;
}

/**
 * Maintains an endpoint set for each set of tags that routes point to. Adding or removing an
 * endpoint touches only the matching buckets.
 */
export class EndpointBuckets {
  readonly sets: StringSets;
  readonly #deps: EndpointBucketsDeps;
  readonly #buckets = new Interner<Entry>();
  readonly #byService = new SetMultimap<string, Entry>();
  /** Workloads that serve a service. */
  readonly #servers = new SetMultimap<string, number>();
  #dirty = new Set<Entry>();
  #skipped = 0;

  constructor(deps: EndpointBucketsDeps) {
    this.#deps = deps;
    this.sets = new StringSets({
      type: ENDPOINT_SET_TYPE,
      texts: deps.texts,
      writer: deps.writer,
    });
  }

  get size(): number {
    return this.#buckets.size;
  }

  /** Number of invalid rows and addresses that were skipped. */
  get skipped(): number {
    return this.#skipped;
  }

  /** Takes a reference to the bucket of these tags. */
  hold(tags: Tags): Bucket {
    return this.#buckets.hold(tagsText(tags), (set) => this.#create(set, tags));
  }

  release({ set }: Bucket): void {
    this.#buckets.release(set);
  }

  /** Frees unreferenced buckets. */
  sweep(): void {
    for (const entry of this.#buckets.sweep()) {
      this.#byService.delete(entry.service, entry);
      for (const [text, count] of entry.counts) {
        for (let held = 0; held < count; held++) this.#deps.texts.release(text);
      }
      this.sets.drop(entry.set);
    }
  }

  /** Adds (`by` = 1) or removes (-1) a workload's endpoints, tagged with label set `set`. */
  count(workload: number, spec: WorkloadSpec, set: number, by: 1 | -1): void {
    if (spec.rows.length === 0) return;
    const { rows, skipped } = readServed(spec, this.#deps.quarantines.isolation);
    this.#skipped += skipped * by;
    const labels = this.#deps.labels.labels(set);
    for (const { row, endpoints } of rows) {
      if (by === 1) {
        this.#servers.add(row.service, workload);
      } else {
        this.#servers.delete(row.service, workload);
      }
      for (const entry of this.#byService.of(row.service)) {
        if (selectorMatches(entry.tags, inboundTags(row.service, labels, row.metadata))) {
          this.#adjust(entry, endpoints, by);
        }
      }
    }
  }

  /** Brings the endpoint sets up to date and returns the buckets that changed. */
  update(): readonly Bucket[] {
    const changed: Bucket[] = [];
    for (const entry of this.#dirty) {
      if (this.#recheck(entry)) changed.push(entry);
    }
    this.#dirty = new Set();
    return changed;
  }

  #create(set: number, tags: Tags): Entry {
    const service = tags[SERVICE_TAG] ?? "";
    const entry: Entry = {
      set,
      tags,
      service,
      v4: 0,
      v6: 0,
      counts: new Map(),
      touched: new Set(),
    };
    this.#byService.add(service, entry);
    for (const workload of this.#servers.of(service)) {
      const spec = this.#deps.specOf(workload);
      const { rows } =
        spec === undefined ? { rows: [] } : readServed(spec, this.#deps.quarantines.isolation);
      for (const { row, endpoints } of rows) {
        const own = this.#deps.labels.labels(this.#deps.labelSetOf(workload));
        const tagged = inboundTags(row.service, own, row.metadata);
        if (row.service === service && selectorMatches(tags, tagged)) {
          this.#adjust(entry, endpoints, 1);
        }
      }
    }
    return entry;
  }

  #adjust(entry: Entry, endpoints: readonly string[], by: 1 | -1): void {
    const { texts } = this.#deps;
    for (const endpoint of endpoints) {
      const text = texts.hold(endpoint);
      const count = (entry.counts.get(text) ?? 0) + by;
      if (count === 0) {
        entry.counts.delete(text);
      } else {
        entry.counts.set(text, count);
      }
      if (by === -1) {
        texts.release(text);
        texts.release(text);
      }
      entry.touched.add(text);
      this.#dirty.add(entry);
    }
  }

  #recheck(entry: Entry): boolean {
    const moved: number[] = [];
    for (const text of entry.touched) {
      const isServed = entry.counts.has(text);
      if (this.sets.has(entry.set, text) !== isServed) {
        moved.push(text);
        const family = isIpv6Endpoint(this.#deps.texts.text(text)) ? "v6" : "v4";
        entry[family] += isServed ? 1 : -1;
      }
    }
    entry.touched.clear();
    if (moved.length === 0) return false;
    this.sets.toggle(entry.set, moved);
    return true;
  }
}
