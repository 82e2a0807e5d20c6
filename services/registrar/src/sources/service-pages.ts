import { hash } from "node:crypto";
import { groupBy } from "@ringwall/basics";
import { type ClusterServiceSpec, type StoredRuleset, storedServices } from "@ringwall/policy";
import { memoize } from "@ringwall/wire";

/** With 10,000 Services, the most that Kubernetes is tested with, a page has about 30 KB. */
const PAGES = 32;

/** Keeps a page within one message. A Service that does not fit is unknown to routes. */
const PAGE_CHARACTERS = 256 * 1024;

const placeOf = memoize((service: ClusterServiceSpec) => ({
  page: hash("sha256", service.name, "buffer").readUInt8() % PAGES,
  characters: JSON.stringify(service).length + 1,
}));

/** Divides a cluster's Services into pages by their names, so that a change rewrites only one. */
export const servicePages = memoize(
  (services: readonly ClusterServiceSpec[]): readonly StoredRuleset[] => {
    const sorted = services.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    return Array.from(groupBy(sorted, (service) => placeOf(service).page).values(), (own) => {
      let characters = 0;
      const fits = (service: ClusterServiceSpec) => {
        characters += placeOf(service).characters;
        return characters < PAGE_CHARACTERS;
      };
      // Small Services go first, so that a few huge ones displace no others.
      return storedServices(
        own.sort((a, b) => placeOf(a).characters - placeOf(b).characters).filter(fits),
      );
    });
  },
);
