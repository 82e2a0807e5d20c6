import { serverProblemLines } from "@ringwall/wire";
import type { Survey } from "../survey.ts";
import type { Out } from "./out.ts";

/** The `servers` field of `status --json`. */
export interface ServersJson {
  readonly names: readonly string[];
  readonly quorum: string;
  readonly problems: readonly {
    readonly server: string;
    readonly kind: string;
    readonly detail: string;
  }[];
  readonly unchecked: readonly string[];
}

const UNCHECKED = "the servers, because no version-keeper reports on them";

/** Returns no field for a single server. */
export function serversJson({ isClustered, servers }: Survey): { servers?: ServersJson } {
  if (!isClustered) return {};
  const {
    servers: names = [],
    quorum = "unknown",
    problems = [],
    unchecked = [UNCHECKED],
  } = servers ?? {};
  return {
    servers: {
      names,
      quorum,
      problems: problems.map(({ server, kind, detail }) => ({ server, kind, detail })),
      unchecked,
    },
  };
}

/** Describes a cluster's servers. Returns no line for a single server. */
export function serverLines({ paint }: Out, { isClustered, servers }: Survey): string[] {
  if (!isClustered) return [];
  if (servers === undefined) return [paint.yellow(`not checked: ${UNCHECKED}`)];
  const problems = serverProblemLines(servers);
  return [
    ...(problems.length === 0 ? [servers.summary] : problems.map((line) => paint.red(line))),
    ...servers.unchecked.map((reason) => paint.yellow(`not checked: ${reason}`)),
  ];
}
