import { type Installation, OLD_COMMITS, REPO } from "./installation.ts";

/** A command line, and a pattern that its output must have. */
export interface EverydayCommand {
  readonly line: string;
  readonly shows: RegExp;
  /** Writes its input files. */
  readonly prepare?: () => void;
}

/**
 * Returns the commands in the order in which they run. Those that write wait until their change is in
 * force. The list can run again with another `run`, which chooses the port that the repo opens.
 */
export function everydayCommands(installation: Installation, run: number): EverydayCommand[] {
  const { estate } = installation;
  const size = estate.workloads.length;
  const port = 9101 + run;
  const declare = () =>
    installation.declare("policy/ruleset/app-7/ruleset.yaml", estate.ruleset(7, port));
  const opensPort = new RegExp(`tcp/${port}`);
  const writeFile = () => installation.write("debug.yaml", DEBUG);
  const changed = /converged: \d+ /;
  const commands: [line: string, shows: RegExp, prepare?: () => void][] = [
    ["--help", /Common commands/],
    ["status", new RegExp(`converged, ${size} workloads`)],
    ["status --check", /no critical problem/],
    ["doctor", /passed, .* 0 failed/],
    ["get workloads", new RegExp(`${size} workloads, ${size} synced`)],
    ["get workloads -l app=app-7", /app-7-db-2 .* SYNCED/],
    ["get workloads app-7-db-2", /state +SYNCED/],
    ["get endpoints", /team-1\/app-7-db +app-7-db-2 /],
    ["get ports team-0/app-0-api", /port 8080/],
    ["get rulesets", new RegExp(`${estate.apps + 1} rulesets`)],
    ["get traffic-routes", /team-0\/app-0 /],
    ["get policy app-7-db-2", /app-7\/db-port +tcp +5432/],
    ["history", /\n +\d+ +[\da-f]{12} /],
    ["history app-7-db-2", /version \d+ /],
    ["audit", / done /],
    [`show ${OLD_COMMITS}`, /partners/],
    ["matrix", /\napi +db +\d+ of \d+/],
    ["flows", /app-7-api-\d+ +app-7-db-2 +5432/],
    ["flows app=app-1 --group-by role", /\napi +db +5432/],
    ["explain app-7-api-1 app-7-db-2:5432", /^ALLOWED/],
    ["explain app-7-web-0 app-8-db-2:5432", /^DENIED[\s\S]*kind: Ruleset/],
    ["explain app-7-api-1 app-7-db-2", /ALLOWED +5432/],
    ["explain app=app-25 app=app-24 5432", /\d+ connections: /],
    ["explain route app-0-web-0 team-0/app-0-api", /by team-0\/app-0: 100 %/],
    ["suggest app=app-5", /ports: \[8081\]/],
    ["test", /2 tests/],
    ["lint repo repo", /\d+ documents: no problems/],
    [`pull ${REPO} --drift --dry-run`, /no drift/],
    [`plan ${REPO}`, /1 changed/, declare],
    [`plan ${REPO} --flows`, opensPort],
    [`apply ${REPO} --dry-run`, opensPort],
    [`apply ${REPO}`, changed],
    ["trace", /\nacked +(\d+)\/\1 /],
    [`verify ${REPO}`, /\d+ units .* are as declared/],
    ["apply debug.yaml --dry-run", /tcp\/6060/, writeFile],
    ["apply debug.yaml", changed],
    ["rollback --yes", changed],
    ["label app-7-api-1 owner=ann", /converged/],
    ["mode app-7-api-1 simulation", changed],
    ["delete inventory app-7-api-1 --override benchmark", changed],
    ["quarantine app-7-web-0", new RegExp(`converged: ${size} workloads`)],
    ["quarantine app-7-web-0 --release", new RegExp(`converged: ${size} workloads`)],
    ["workload admit visitor env=lab", /converged/],
    ["workload deregister visitor", /removed visitor/],
    ["token create --id newcomer", /^rwj1\./],
  ];
  return commands.map(([line, shows, prepare]) => ({ line, shows, ...(prepare && { prepare }) }));
}

const DEBUG = `kind: Ruleset
name: debug
scope: app=app-9
rules: [{ peers: [app=app-8], ports: [6060] }]
`;
