import { MANIFEST_FILE, RINGWALL, writeManifest, writeTarget } from "@ringwall/declared";
// Generated together with docs/reference/schema.json.
import schema from "./schema.json" with { type: "json" };

/** The repo has its own copy, so that the hints resolve in every clone, with or without the CLI. */
const SCHEMA_FILE = "ringwall.schema.json";

const RULESET = `kind: Ruleset
name: example
# The workloads that these rules protect.
scope: role=api
rules:
  - name: from-web
    peers:
      - workloads: role=web
    entries:
      - protocol: tcp
        ports: [8000]
`;

// `denied` is commented out, because it would fail on a fleet whose live rules allow that port.
const CONNECTION_TESTS = `kind: ConnectionTests
name: example
# A change that breaks one of these tests is refused.
tests:
  - from: role=web
    to: role=api
    allowed: [8000/tcp]
    # denied: [5432/tcp]
`;

/** Returns the text of each file of a minimal declared repo, by its path in the repo. */
export function starterRepo(gateway: string, environment: string): ReadonlyMap<string, string> {
  const folder = `gateways/${gateway}`;
  return new Map([
    [SCHEMA_FILE, `${JSON.stringify(schema, undefined, 2)}\n`],
    [`targets/${environment}.yaml`, writeTarget(gateway, environment, "linux")],
    [`${folder}/${MANIFEST_FILE}`, writeManifest(RINGWALL, [...RINGWALL.types.keys()].sort(), [])],
    withSchemaHint(`${folder}/resources/policy/ruleset/example/ruleset.yaml`, RULESET),
    withSchemaHint(
      `${folder}/resources/tests/connection-tests/example/connection-tests.yaml`,
      CONNECTION_TESTS,
    ),
  ]);
}

/** The YAML language server resolves the schema's path from the document's folder. */
function withSchemaHint(path: string, text: string): [string, string] {
  const root = "../".repeat(path.split("/").length - 1);
  return [path, `# yaml-language-server: $schema=${root}${SCHEMA_FILE}\n${text}`];
}
