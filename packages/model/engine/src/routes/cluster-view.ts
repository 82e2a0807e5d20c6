import type { ClusterServiceSpec, WorkloadSpec } from "@ringwall/policy";
import type { Place } from "./endpoint-groups.ts";
import { finestPreference, NOWHERE, type Preference, placeOf, preferredPlace } from "./nearest.ts";

/** What has changed for pods' places. */
export interface PlaceChange {
  /** True if a Service has another preference, so that every pod's routes may differ. */
  readonly hasNewPreference: boolean;
  /** The nodes that have another zone. */
  readonly nodes: ReadonlySet<string>;
}

/** Holds what routes with `clusterIP` know of the cluster: its Services, and its nodes' zones. */
export class ClusterView {
  readonly #services = new Map<string, ClusterServiceSpec>();
  #changedServices = new Set<string>();
  #hasNewPreference = false;
  #finest: Preference;
  readonly #zones = new Map<string, string>();
  /** Takes effect in `takePlaceChange`, so that an endpoint is removed from where it was added. */
  readonly #nextZones = new Map<string, string | undefined>();

  service(name: string): ClusterServiceSpec | undefined {
    return this.#services.get(name);
  }

  /** Sets or removes a Service. */
  defineService(name: string, service: ClusterServiceSpec | undefined): void {
    this.#hasNewPreference ||= this.#services.get(name)?.prefers !== service?.prefers;
    if (service === undefined) this.#services.delete(name);
    else this.#services.set(name, service);
    this.#changedServices.add(name);
  }

  /** Returns the names of the Services that have changed since the last call. */
  takeChangedServices(): ReadonlySet<string> {
    const changed = this.#changedServices;
    this.#changedServices = new Set();
    return changed;
  }

  /** Takes the zone label of any workload that has changed or was removed. */
  defineZone(id: string, zone: string | undefined): void {
    if (zone !== this.#zones.get(id)) this.#nextZones.set(id, zone);
    else if (this.#nextZones.size > 0) this.#nextZones.delete(id);
  }

  /** Puts new zones and preferences into effect. Returns undefined if no route depends on the change. */
  takePlaceChange(): PlaceChange | undefined {
    const nodes = new Set(this.#nextZones.keys());
    for (const [node, zone] of this.#nextZones) {
      if (zone === undefined) this.#zones.delete(node);
      else this.#zones.set(node, zone);
    }
    this.#nextZones.clear();
    const hasNewPreference = this.#hasNewPreference;
    this.#hasNewPreference = false;
    if (hasNewPreference) this.#finest = finestPreference(this.#services.values());
    const matters = hasNewPreference || (nodes.size > 0 && this.#finest !== undefined);
    return matters ? { hasNewPreference, nodes } : undefined;
  }

  placeOf(spec: WorkloadSpec): Place {
    return placeOf(spec, (node) => this.#zones.get(node));
  }

  /** Returns as much of a caller's place as its routes may depend on. Only a route to an outbound prefers a node. */
  callerPlaceOf(spec: WorkloadSpec, hasOutbounds: boolean): Place {
    if (this.#finest === undefined) return NOWHERE;
    return preferredPlace(this.placeOf(spec), hasOutbounds ? this.#finest : "zone");
  }

  /** Returns as much of a node's place as the followed routes of its pods may depend on. */
  podsPlaceOn(node: string): Place {
    return this.#finest === undefined ? NOWHERE : { zone: this.#zones.get(node) };
  }
}
