import { MANIFEST_FILE, RINGWALL, writeManifest, writeTarget } from "@ringwall/declared";
import { LIMITS } from "@ringwall/policy";
// Generated together with docs/reference/schema.json.
import schema from "./schema.json" with { type: "json" };

/** The repo has its own copy, so that the hints resolve in every clone, with or without the CLI. */
const SCHEMA_FILE = "ringwall.schema.json";

/** The folder below `gateways/` of a repo whose own folder gives no name. */
export const DEFAULT_GATEWAY = "main";

const ruleset = (name: string) => `kind: Ruleset
name: ${name}
# The workloads that these rules protect. If your credentials have a scope,
# include it, as in "team=search role=api".
scope: role=api
rules:
  - name: from-web
    peers: [role=web]
    ports: [8000]
`;

// `denied` is commented out, because it would fail on a fleet whose live rules allow that port.
const connectionTests = (name: string) => `kind: ConnectionTests
name: ${name}
# A change that breaks one of these tests is refused. If your credentials have a
# scope, include it in both from and to.
tests:
  - from: role=web
    to: role=api
    allowed: [8000/tcp]
    # denied: [5432/tcp]
`;

/** Returns the text of each file of a minimal declared repo, by its path in the repo. */
export function starterRepo(gateway: string, environment: string): ReadonlyMap<string, string> {
  return new Map([
    [SCHEMA_FILE, `${JSON.stringify(schema, undefined, 2)}\n`],
    targetFile(gateway, environment),
    ...starterGateway(gateway),
  ]);
}

/** Returns the path and text of an environment's target. */
export function targetFile(gateway: string, environment: string): [string, string] {
  return [`targets/${environment}.yaml`, writeTarget(gateway, environment, "linux")];
}

/** Returns the path and text of each file of a new folder below `gateways/`. */
export function starterGateway(gateway: string): [string, string][] {
  const folder = `gateways/${gateway}`;
  const name = exampleName(gateway);
  return [
    [`${folder}/${MANIFEST_FILE}`, writeManifest(RINGWALL, [...RINGWALL.types.keys()].sort(), [])],
    withSchemaHint(`${folder}/resources/policy/ruleset/${name}/ruleset.yaml`, ruleset(name)),
    withSchemaHint(
      `${folder}/resources/tests/connection-tests/${name}/connection-tests.yaml`,
      connectionTests(name),
    ),
  ];
}

/** The repos of one control plane share the names of documents, so each needs its own example. */
function exampleName(gateway: string): string {
  if (gateway === DEFAULT_GATEWAY) return "example";
  return `example-${gateway}`.slice(0, LIMITS.labelBytes).replace(/[_.-]+$/, "");
}

/** The YAML language server resolves the schema's path from the document's folder. */
function withSchemaHint(path: string, text: string): [string, string] {
  const root = "../".repeat(path.split("/").length - 1);
  return [path, `# yaml-language-server: $schema=${root}${SCHEMA_FILE}\n${text}`];
}
