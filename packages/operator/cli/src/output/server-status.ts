import type { Problem } from "@ringwall/problems";
import type { Survey } from "../survey.ts";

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

/** Returns what to say about a cluster's servers besides their problems. */
export function serverNotes(survey: Survey, problems: readonly Problem[]): string[] {
  if (!survey.isClustered || survey.servers === undefined) return [];
  const hasProblem = problems.some(
    ({ name, type }) => type.topic === "servers" && name !== "server-unchecked",
  );
  return hasProblem ? [] : [survey.servers.summary];
}
