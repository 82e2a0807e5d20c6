import { SetMultimap } from "../store/set-multimap.ts";
import { type ServedRow, withoutTaken } from "./served.ts";

/** The callers for which a bucket is kept. */
export interface Viewpoint {
  /** The id of their host, or the empty string for all hosts without local addresses. */
  readonly site: string;
  /** That host's local addresses. */
  taken: ReadonlySet<string>;
}

interface LocalServer {
  readonly site: string;
  /** Its rows for callers on other hosts. They are kept, because they depend on its host's record. */
  readonly afar: readonly ServedRow[];
}

/** Indexes the serving guests with local addresses, whose endpoints depend on the caller's host. */
export class LocalServers {
  readonly #servers = new Map<number, LocalServer>();
  readonly #bySite = new SetMultimap<string, number>();
  readonly #byService = new SetMultimap<string, number>();
  /** The services that had such a server at the last `takeChange`, and those touched since. */
  readonly #services = new Set<string>();
  readonly #touched = new Set<string>();

  onHost(id: string): ReadonlySet<number> {
    return this.#bySite.of(id);
  }

  serving(service: string): ReadonlySet<number> {
    return this.#byService.of(service);
  }

  /** True if a service had such a server at the last `takeChange`. */
  isLocal(service: string): boolean {
    return this.#services.has(service);
  }

  /** Returns true if a service has got its first such server, or lost its last one. */
  takeChange(): boolean {
    const toggled = [...this.#touched].filter(
      (service) => this.#services.has(service) !== this.serving(service).size > 0,
    );
    for (const service of toggled) if (!this.#services.delete(service)) this.#services.add(service);
    this.#touched.clear();
    return toggled.length > 0;
  }

  add(workload: number, site: string, afar: readonly ServedRow[]): void {
    this.#servers.set(workload, { site, afar });
    this.#index(workload, "add");
  }

  delete(workload: number): void {
    this.#index(workload, "delete");
    this.#servers.delete(workload);
  }

  /** Returns any workload's row number `at` as some callers see it. `served` is its own host's view. */
  seenFrom({ site, taken }: Viewpoint, workload: number, at: number, served: ServedRow): ServedRow {
    const server = this.#servers.size === 0 ? undefined : this.#servers.get(workload);
    const afar = server?.site === site ? undefined : server?.afar[at];
    return afar === undefined ? served : withoutTaken(afar, taken);
  }

  #index(workload: number, action: "add" | "delete"): void {
    const server = this.#servers.get(workload);
    if (server === undefined) return;
    this.#bySite[action](server.site, workload);
    for (const { row } of server.afar) {
      this.#byService[action](row.service, workload);
      this.#touched.add(row.service);
    }
  }
}
