import { type Health, Isolation, siteOf, sliceRows, type WorkloadSpec } from "@ringwall/policy";
import type { WireWriter } from "@ringwall/rendered";
import {
  inboundTags,
  SERVICE_TAG,
  type SplitPort,
  selectorMatches,
  type Tags,
  tagsText,
} from "@ringwall/routes";
import type { LabelIndex } from "../labels/label-index.ts";
import { Interner } from "../store/interner.ts";
import { SetMultimap } from "../store/set-multimap.ts";
import type { StringInterner } from "../store/string-interner.ts";
import { StringSets } from "../store/string-sets.ts";
import type { Sites } from "../workloads/sites.ts";
import { splitPortKey } from "./backend-ports.ts";
import type { ClusterView } from "./cluster-view.ts";
import { type EndpointGroup, EndpointGroups, endpointsOf, type Place } from "./endpoint-groups.ts";
import { LocalServers, type Viewpoint } from "./local-servers.ts";
import { healthOf, localAddressesOf, readServed, type ServedRow, servedSlice } from "./served.ts";

/**
 * What a bucket knows of its endpoints.
 * - `workloads`: only the registered ones.
 * - `cluster`: also the addresses of the Service's hand-written EndpointSlices.
 * - `places`: all of those, sorted by their nodes and zones.
 */
export type BucketScope = "workloads" | "cluster" | "places";

/** The endpoints that match one set of tags, whatever their health. */
export interface Bucket extends Viewpoint {
  readonly id: number;
  readonly tags: Tags;
  readonly service: string;
  readonly scope: BucketScope;
  /** An address of a slice counts as a workload of its own. */
  readonly groups: EndpointGroups<number | string>;
  /** The rows of slices that `groups` has. */
  slices: readonly ServedRow[];
  /** The endpoints that were added or removed since the last update. */
  readonly touched: Set<string>;
}

/** An endpoint set: the endpoints of some groups of one bucket. */
interface Selection {
  readonly set: number;
  readonly bucket: Bucket;
  readonly keys: readonly string[];
  /** The interned text of each member. */
  readonly members: Map<string, number>;
}

/** The number of service rows by health. `excluded` counts those that no route may use. */
export type EndpointCounts = Readonly<Record<Health | "excluded", number>>;

/** Domain-separation byte that precedes an EndpointSet when it is hashed. */
const ENDPOINT_SET_TYPE = 2;

interface EndpointBucketsDeps {
  readonly cluster: ClusterView;
  readonly labels: LabelIndex;
  readonly texts: StringInterner;
  readonly writer: WireWriter;
  readonly quarantines: { readonly isolation: Isolation };
  readonly sites: Sites;
  findSpec(id: string): WorkloadSpec | undefined;
  specOf(workload: number): WorkloadSpec | undefined;
  labelSetOf(workload: number): number;
}

/**
 * Maintains a bucket for each set of tags that routes point to, and the endpoint sets that routes take
 * from the buckets. Adding or removing an endpoint touches only the matching buckets.
 */
export class EndpointBuckets {
  readonly sets: StringSets;
  readonly local = new LocalServers();
  readonly #deps: EndpointBucketsDeps;
  readonly #buckets = new Interner<Bucket>();
  readonly #selections = new Interner<Selection>();
  readonly #byService = new SetMultimap<string, Bucket>();
  readonly #bySite = new SetMultimap<string, Bucket>();
  /** The hosts of local servers that have changed since the last update. */
  readonly #changedHosts = new Set<string>();
  readonly #byBucket = new SetMultimap<Bucket, Selection>();
  /** Workloads that serve a service. */
  readonly #servers = new SetMultimap<string, number>();
  readonly #counts = {
    healthy: 0,
    terminating: 0,
    flapping: 0,
    stopped: 0,
    silent: 0,
    failing: 0,
    expired: 0,
    excluded: 0,
  };
  #dirty = new Set<Bucket>();
  #skipped = 0;
  /** The isolation that the rows of slices reflect. */
  #isolation = Isolation.NONE;

  constructor(deps: EndpointBucketsDeps) {
    this.#deps = deps;
    this.sets = new StringSets({
      type: ENDPOINT_SET_TYPE,
      texts: deps.texts,
      writer: deps.writer,
    });
  }

  /** Number of endpoint sets. */
  get size(): number {
    return this.#selections.size;
  }

  /** Number of invalid rows and addresses that were skipped. */
  get skipped(): number {
    return this.#skipped;
  }

  get counts(): EndpointCounts {
    return { ...this.#counts };
  }

  /** Takes a reference to the bucket of these tags for the callers on a site. */
  hold(tags: Tags, site: string, scope: BucketScope, port?: SplitPort): Bucket {
    const key = `${site} ${scope} ${splitPortKey(port)} ${tagsText(tags)}`;
    return this.#buckets.hold(key, (id) => this.#create(id, tags, site, scope, port));
  }

  release({ id }: Bucket): void {
    this.#buckets.release(id);
  }

  /** Takes a reference to the set of some of a bucket's groups. Call it after `update`. */
  holdSet(bucket: Bucket, groups: readonly EndpointGroup[]): number {
    const keys = groups.map(({ key }) => key).sort();
    return this.#selections.hold(`${bucket.id} ${JSON.stringify(keys)}`, (set) => {
      const selection = { set, bucket, keys, members: new Map() };
      this.#byBucket.add(bucket, selection);
      this.#recheck(selection, endpointsOf(groups));
      return selection;
    }).set;
  }

  releaseSet(set: number): void {
    this.#selections.release(set);
  }

  /** Frees unreferenced sets and buckets. */
  sweep(): void {
    for (const selection of this.#selections.sweep()) {
      this.#byBucket.delete(selection.bucket, selection);
      for (const text of selection.members.values()) this.#deps.texts.release(text);
      this.sets.drop(selection.set);
    }
    for (const bucket of this.#buckets.sweep()) {
      this.#byService.delete(bucket.service, bucket);
      this.#bySite.delete(bucket.site, bucket);
    }
  }

  /** Adds (`by` = 1) or removes (-1) a workload's endpoints, tagged with label set `set`. */
  count(workload: number, spec: WorkloadSpec, set: number, by: 1 | -1): void {
    if (this.local.onHost(spec.id).size > 0) this.#changedHosts.add(spec.id);
    if (spec.rows.length === 0) return;
    const { isolation } = this.#deps.quarantines;
    const { rows, skipped } = readServed(spec, isolation);
    if (spec.local !== undefined && by === 1) {
      const host = this.#deps.findSpec(siteOf(spec));
      this.local.add(workload, siteOf(spec), readServed(spec, isolation, { host }).rows);
    }
    this.#skipped += skipped * by;
    const labels = this.#deps.labels.labels(set);
    for (const [at, served] of rows.entries()) {
      const { service } = served.row;
      this.#counts[healthOf(served) ?? "excluded"] += by;
      if (by === 1) {
        this.#servers.add(service, workload);
      } else {
        this.#servers.delete(service, workload);
      }
      for (const bucket of this.#byService.of(service)) {
        if (!isIn(bucket, served, labels)) continue;
        const seen = this.local.seenFrom(bucket, workload, at, served);
        this.#touch(bucket, bucket.groups.count(workload, seen, by, this.#placeIn(bucket, spec)));
      }
    }
    if (spec.local !== undefined && by === -1) this.local.delete(workload);
  }

  /** Sorts the endpoints by their places again. Call it as soon as a node has another zone. */
  followZones(): void {
    for (const bucket of this.#buckets.values()) {
      if (bucket.scope !== "places") continue;
      this.#touch(bucket, bucket.groups.clear());
      bucket.slices = [];
      this.#touch(bucket, this.#fill(bucket));
    }
  }

  /** Brings the endpoint sets up to date. Returns the touched buckets, and the sets that changed. */
  update(): { readonly buckets: ReadonlySet<Bucket>; readonly sets: ReadonlySet<number> } {
    this.#followHosts();
    this.#followSites();
    this.#followServices();
    const [buckets, sets] = [this.#dirty, new Set<number>()];
    this.#dirty = new Set();
    for (const bucket of buckets) {
      for (const selection of this.#byBucket.of(bucket)) {
        if (this.#recheck(selection, bucket.touched)) sets.add(selection.set);
      }
      bucket.touched.clear();
    }
    return { buckets, sets };
  }

  /** Counts a host's local servers again, because their endpoints are at its addresses. */
  #followHosts(): void {
    for (const workload of [...this.#changedHosts].flatMap((id) => [...this.local.onHost(id)])) {
      const [spec, set] = [this.#deps.specOf(workload), this.#deps.labelSetOf(workload)];
      for (const by of [-1, 1] as const) if (spec) this.count(workload, spec, set, by);
    }
    this.#changedHosts.clear();
  }

  /** Counts other hosts' local servers again for a site that has taken or freed an address. */
  #followSites(): void {
    for (const { id } of this.#deps.sites.changed) {
      for (const bucket of this.#bySite.of(id)) {
        const routable = [...this.local.serving(bucket.service)].filter(
          (workload) => this.#deps.specOf(workload)?.local?.mayBeRouted,
        );
        for (const workload of routable) this.#touch(bucket, this.#countIn(bucket, workload, -1));
        bucket.taken = this.#takenOn(id);
        for (const workload of routable) this.#touch(bucket, this.#countIn(bucket, workload, 1));
      }
    }
  }

  /** Counts the slices of changed Services again, or all of them after a change of quarantines. */
  #followServices(): void {
    const { cluster, quarantines } = this.#deps;
    const changed = [...cluster.takeChangedServices()];
    const services = quarantines.isolation === this.#isolation ? changed : this.#byService.keys();
    this.#isolation = quarantines.isolation;
    for (const service of services) {
      for (const bucket of this.#byService.of(service))
        if (bucket.scope !== "workloads") this.#touch(bucket, this.#countSlices(bucket));
    }
  }

  /** Replaces a bucket's rows of slices. Returns the former and the new endpoints. */
  #countSlices(bucket: Bucket): string[] {
    const { cluster, quarantines } = this.#deps;
    const count = (by: 1 | -1) =>
      bucket.slices.flatMap((served) => bucket.groups.count(served.row.address ?? "", served, by));
    const former = count(-1);
    const service = bucket.scope === "workloads" ? undefined : cluster.service(bucket.service);
    bucket.slices = (service ? sliceRows(service, quarantines.isolation) : [])
      .map(servedSlice)
      .filter((served) => isIn(bucket, served, {}));
    return [...former, ...count(1)];
  }

  /** Adds all endpoints to an empty bucket, and returns them. */
  #fill(bucket: Bucket): string[] {
    const servers = [...this.#servers.of(bucket.service)];
    return [
      ...servers.flatMap((workload) => this.#countIn(bucket, workload, 1)),
      ...this.#countSlices(bucket),
    ];
  }

  #placeIn({ scope }: Bucket, spec: WorkloadSpec | undefined): Place | undefined {
    return scope === "places" && spec ? this.#deps.cluster.placeOf(spec) : undefined;
  }

  #touch(bucket: Bucket, endpoints: readonly string[]): void {
    for (const text of endpoints) bucket.touched.add(text);
    this.#dirty.add(bucket);
  }

  #takenOn(site: string): ReadonlySet<string> {
    const guests = this.#deps.sites.guestsOf(site);
    return localAddressesOf(guests.flatMap((workload) => this.#deps.specOf(workload) ?? []));
  }

  /** Adds or removes a present workload's endpoints in one bucket, and returns them. */
  #countIn(bucket: Bucket, workload: number, by: 1 | -1): string[] {
    const { labels, quarantines } = this.#deps;
    const spec = this.#deps.specOf(workload);
    const own = labels.labels(this.#deps.labelSetOf(workload));
    const place = this.#placeIn(bucket, spec);
    return (spec ? readServed(spec, quarantines.isolation).rows : []).flatMap((served, at) =>
      isIn(bucket, served, own)
        ? bucket.groups.count(
            workload,
            this.local.seenFrom(bucket, workload, at, served),
            by,
            place,
          )
        : [],
    );
  }

  #create(
    id: number,
    tags: Tags,
    site: string,
    scope: BucketScope,
    port: SplitPort | undefined,
  ): Bucket {
    const service = tags[SERVICE_TAG] ?? "";
    const bucket: Bucket = {
      id,
      tags,
      service,
      site,
      taken: this.#takenOn(site),
      scope,
      groups: new EndpointGroups(port),
      slices: [],
      touched: new Set(),
    };
    this.#byService.add(service, bucket);
    if (site !== "") this.#bySite.add(site, bucket);
    this.#fill(bucket);
    return bucket;
  }

  /** Adds or removes those of `endpoints` that have joined or left a set's groups. */
  #recheck({ set, bucket, keys, members }: Selection, endpoints: Iterable<string>): boolean {
    const { texts } = this.#deps;
    const groups = keys.flatMap((key) => bucket.groups.get(key) ?? []);
    const moved: number[] = [];
    for (const endpoint of endpoints) {
      const known = members.get(endpoint);
      if ((known !== undefined) === groups.some((group) => group.endpoints.has(endpoint))) continue;
      const text = known ?? texts.hold(endpoint);
      if (known === undefined) {
        members.set(endpoint, text);
      } else {
        members.delete(endpoint);
        texts.release(text);
      }
      moved.push(text);
    }
    if (moved.length > 0) this.sets.toggle(set, moved);
    return moved.length > 0;
  }
}

function isIn({ service, tags }: Bucket, { row }: ServedRow, labels: Tags): boolean {
  return (
    row.service === service && selectorMatches(tags, inboundTags(service, labels, row.metadata))
  );
}
