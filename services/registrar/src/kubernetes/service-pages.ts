import { hash } from "node:crypto";
import { type ClusterServiceSpec, type StoredRuleset, storedServices } from "@ringwall/policy";
import { memoize } from "@ringwall/wire";

/** With 10,000 Services, the most that Kubernetes is tested with, a page has about 30 KB. */
const PAGES = 32;

/** Keeps a page within one message. A Service that does not fit is unknown to routes. */
const PAGE_CHARACTERS = 256 * 1024;

/** Slices get this much more, so that they never displace a Service. */
const SLICE_CHARACTERS = 128 * 1024;

const placeOf = memoize((service: ClusterServiceSpec) => {
  const { slices = [], ...others } = service;
  const hasSlices = slices.length > 0;
  const bare: ClusterServiceSpec = hasSlices ? { ...others, unknownSlices: "too-large" } : service;
  return {
    page: hash("sha256", service.name, "buffer").readUInt8() % PAGES,
    bare,
    characters: JSON.stringify(bare).length + 1,
    sliceCharacters: hasSlices ? JSON.stringify(slices).length : 0,
  };
});

/** Divides a cluster's Services into pages by their names, so that a change rewrites only one. */
export const servicePages = memoize(
  (services: readonly ClusterServiceSpec[]): readonly StoredRuleset[] => {
    const sorted = services.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    return Array.from(Map.groupBy(sorted, (service) => placeOf(service).page).values(), (own) => {
      const kept = smallest(own, "characters", PAGE_CHARACTERS);
      const whole = new Set(smallest(kept, "sliceCharacters", SLICE_CHARACTERS));
      return storedServices(kept.map((each) => (whole.has(each) ? each : placeOf(each).bare)));
    });
  },
);

/** Returns the Services that fit a limit. Small ones go first, so that a few huge ones displace no others. */
function smallest(
  services: readonly ClusterServiceSpec[],
  size: "characters" | "sliceCharacters",
  limit: number,
): ClusterServiceSpec[] {
  let characters = 0;
  return services
    .toSorted((a, b) => placeOf(a)[size] - placeOf(b)[size])
    .filter((service) => {
      characters += placeOf(service)[size];
      return characters < limit;
    });
}
