import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { EndpointView } from "@ringwall/client";
import type { Release } from "./release.ts";

/** One directory for each stored format, each with an archive and a report. */
export const FIXTURES = fileURLToPath(new URL("fixtures", import.meta.url));
export const ARCHIVE_FILE = "state.tar.gz";
export const BACKUP_FILE = "state.backup";
/** A backup from before the commits of `history.ts`, and so older than the journals. */
export const EARLY_BACKUP_FILE = "early.backup";
export const REPORT_FILE = "expected.json";

/** This fixture has an overdue commit, which is rolled back as soon as the fixture is opened. */
export const UNCONFIRMED_FIXTURE = "format-2-unconfirmed";

/** The fixture of 0.3.2. It has deleted pods and a backup archive. */
export const DELETED_FIXTURE = "format-2-deleted";

/** The fixture of 0.6.2. It has routes, health, version floors and a backup archive. */
export const ROUTES_FIXTURE = "format-2-routes";

/** A fixture from before 0.7.0. It also has takeover ids, request ids and a revoked host's key. */
export const TAKEOVERS_FIXTURE = "format-2-takeovers";

/** A later one. It also has a Compose project, on this host. */
export const CONTAINERS_FIXTURE = "format-2-containers";
export const CONTAINER_HOST = "hv-1";

/** A later one. It also has a host with several services, a list of them and a fallback. */
export const SERVICES_FIXTURE = "format-2-services";
export const SERVICES_HOST = "ledger-1";

/** A later one. It also has a followed TCPRoute and a hand-written EndpointSlice. */
export const FOLLOWED_FIXTURE = "format-2-followed";

/** The fixture of 0.7.0. It has all of the above. */
export const TEAMS_FIXTURE = "format-2-0.7.0";

/** The fixture of 0.8.0. It also has owners, wide sets, a node's routes and a spare directory. */
export const OWNERS_FIXTURE = "format-2-0.8.0";
export const REPOS_FOLDER = "repos";
/** The credentials of an author with a scope. */
export const AUTHOR_FOLDER = "sam";
/** What the container host's agent saved while its disk failed. */
export const SPARE_FOLDER = `${CONTAINER_HOST}-spare`;
/** The one pod with a wide set that a report has. The others have the same policy. */
export const WIDE_POD = "bulk_pod-1";

/** The fixture of 0.9.0. It has the same content, with one log each in RENDERED and VERSIONS. */
export const ONE_LOG_FIXTURE = "format-2-0.9.0";

/** The two newest releases. The core opens their stores, and restores the last one's archive. */
export const IN_CORE = [OWNERS_FIXTURE, ONE_LOG_FIXTURE];

/** What a release reports about its state. */
export interface StateReport {
  readonly commits: readonly object[];
  readonly workloads: readonly {
    readonly id: string;
    readonly mode: string;
    readonly version: number;
    readonly labels: readonly object[];
    /** Version history, newest first. */
    readonly versions: readonly { readonly epoch: number; readonly digest: string }[];
  }[];
  /** Only in fixtures with guests. Includes the rulesets of the cluster's policies. */
  readonly rulesets?: readonly object[];
  /** Only in fixtures with guests. */
  readonly quarantines?: readonly object[];
  /** The last version of each deleted pod, in fixtures that have any. */
  readonly deleted?: Readonly<Record<string, number>>;
  /** Only in fixtures with routes: the last version of each forgotten pod. */
  readonly forgotten?: Readonly<Record<string, number>>;
  /** Only in fixtures with routes. */
  readonly endpoints?: readonly object[];
  /** Only in fixtures with routes: the rendered policies of the workloads that have routes. */
  readonly callers?: Readonly<Record<string, object>>;
  /** Only in fixtures whose registrar follows TCPRoutes. */
  readonly followedRoutes?: readonly object[];
  /** Only in fixtures with wide sets: the policy of `WIDE_POD`, with the set's members. */
  readonly widePolicy?: object;
}

/** Lists the workloads that a report has. */
export async function listReported(
  release: Pick<Release, "read">,
): Promise<StateReport["workloads"]> {
  const { workloads } = await release.read<Pick<StateReport, "workloads">>("get", "workloads");
  return workloads.filter(({ id }) => id === WIDE_POD || !id.startsWith("bulk_"));
}

/** Reads a workload's rendered policy through the CLI. */
export async function readPolicy(release: Pick<Release, "read">, id: string): Promise<object> {
  return (await release.read<{ policy: object }>("get", "policy", id)).policy;
}

/** Reads commits, workloads and version histories through the CLI. */
export async function reportState(release: Pick<Release, "read">): Promise<StateReport> {
  const [{ commits }, workloads] = await Promise.all([
    release.read<Pick<StateReport, "commits">>("history"),
    listReported(release),
  ]);
  const reports = workloads.map(async ({ id, mode, version, labels }) => {
    const { versions } = await release.read<StateReport["workloads"][number]>("history", id);
    return { id, mode, version, labels, versions };
  });
  return { commits, workloads: await Promise.all(reports) };
}

type RulesReport = Required<Pick<StateReport, "rulesets" | "quarantines">>;

/** Reads rulesets and quarantines through the CLI. */
export async function reportRules(release: Pick<Release, "read">): Promise<RulesReport> {
  const [{ rulesets }, { quarantines }] = await Promise.all([
    release.read<RulesReport>("get", "rulesets"),
    release.read<RulesReport>("quarantine", "--list"),
  ]);
  return { rulesets, quarantines };
}

type RoutesReport = Required<Pick<StateReport, "endpoints" | "callers">>;

/** Reads the endpoints, and the policies of a host, a VM and a pod with routes, through the CLI. */
export async function reportRoutes(release: Pick<Release, "read">): Promise<RoutesReport> {
  const listed = await release.read<{ endpoints: EndpointView[] }>("get", "endpoints");
  // Apart from a failing check, health depends on which agents run now.
  const endpoints = listed.endpoints.map(
    ({ service, workload, addresses, port, health, reason }) => ({
      service,
      workload,
      addresses,
      port,
      failure: health === "failing" ? reason : "",
    }),
  );
  const callers: Record<string, object> = {};
  for (const id of ["api-1", "vm-1", "shop_queue"]) callers[id] = await readPolicy(release, id);
  return { endpoints, callers };
}

/** Reads the routes that are translated from the cluster through the CLI. */
export async function readFollowedRoutes(
  release: Pick<Release, "read">,
): Promise<readonly object[]> {
  const listed = await release.read<Pick<StateReport, "followedRoutes">>("get", "traffic-routes");
  return listed.followedRoutes ?? [];
}

/** Names of all fixtures. */
export function listFixtures(): string[] {
  return readdirSync(FIXTURES).sort();
}

/** Unpacks a fixture as a state directory of `ringwall dev`. Returns what its release reported. */
export async function unpackFixture(name: string, stateDir: string): Promise<StateReport> {
  await mkdir(stateDir, { recursive: true });
  await promisify(execFile)("tar", ["-xzf", join(FIXTURES, name, ARCHIVE_FILE), "-C", stateDir]);
  const report: StateReport = JSON.parse(await readFile(join(FIXTURES, name, REPORT_FILE), "utf8"));
  return report;
}
