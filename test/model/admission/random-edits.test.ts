import { hash } from "node:crypto";
import { create } from "@bufbuild/protobuf";
import { Context, Outbox, type Task, yieldToMailbox } from "@ringwall/actor";
import { Engine } from "@ringwall/engine";
import { flush } from "@ringwall/engine/testing";
import {
  admitTree,
  authoredRuleId,
  CLUSTER_FORMAT,
  type Configuration,
  type DocumentKind,
  documentPath,
  downgradeUnlessWritten,
  LIMITS,
  NAMESPACE_LABEL,
  readTree,
  storedRuleset,
  type WorkloadSpec,
  withClusterPolicies,
} from "@ringwall/policy";
import { type BlobReadResult, type FileEntry, keyOf, layerName } from "@ringwall/streams";
import { ClusterPolicyIndexSchema, Layer } from "@ringwall/wire";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import {
  Admission,
  type AdmissionResult,
} from "../../../packages/runtime/config-tree/src/index.ts";

const allow = { peers: [{ workloads: { app: ["b"] } }], entries: [{ protocol: "tcp" }] };
const withRules = (...rules: readonly object[]) => ({
  scope: "app=a",
  rules: rules.map((rule) => ({ ...allow, ...rule })),
});
const route = (weight: number) => ({
  sources: [{ service: "*" }],
  destinations: [{ service: "s/a" }],
  split: [{ weight, tags: { service: "s/b" } }],
});
const TEST = { from: "app=a", to: "app=b", denied: ["22/tcp"] };

/** Contents of each kind: valid, invalid, with warnings, and in conflict with other documents. */
const VARIANTS: Readonly<Record<DocumentKind, readonly object[]>> = {
  Ruleset: [
    withRules({}),
    withRules({}, {}),
    withRules({ id: authoredRuleId("a", allow).toUpperCase() }),
    withRules({ id: authoredRuleId("a:policy", allow) }),
    withRules({ services: ["a"] }),
    withRules({ services: ["a", "b"] }, { peers: [] }),
    withRules({ peers: [{ addressGroup: "a" }] }),
    withRules({ peers: [{ cidr: "10.0.0.1/8" }], entries: [{ protocol: "udp", ports: [] }] }),
  ],
  Service: [["22"], ["80"], [], ["9-1"]].map((ports) => ({
    entries: [{ protocol: "udp", ports }],
  })),
  AddressGroup: [["10.1.0.0/16"], ["10.2.0.1/16"], []].map((cidrs) => ({ cidrs })),
  TrafficRoute: [route(1), route(2), route(0)],
  Inventory: [
    { workload: "a", mode: "enforced" },
    { workload: "a", labels: { app: "b" } },
    { selector: "app=b", mode: "simulation" },
    {},
  ],
  KubernetesPolicies: [{ scope: "app=a" }, { scope: "app=b" }, { scope: {} }],
  AlertSink: [{ url: "secret:hook" }, { url: "secret:hook", events: ["odd"] }, { url: "nowhere" }],
  ConnectionTests: [{ tests: [TEST] }, { tests: [{ ...TEST, denied: ["x"] }] }],
};
const KINDS = Object.keys(VARIANTS) as DocumentKind[];

const FLEET = ["a", "b"].map(
  (id, at): WorkloadSpec => ({
    id,
    labels: { app: id, [NAMESPACE_LABEL]: "shop" },
    addresses: [`10.0.0.${at + 1}`],
    rows: [],
    outbounds: ["s/a"],
    presence: "live",
    enforced: false,
  }),
);
const POLICY = storedRuleset({ name: "policy", scope: { app: ["a", "b"] }, rules: [allow] });
const CLUSTER = {
  index: create(ClusterPolicyIndexSchema, { format: CLUSTER_FORMAT, rulesets: [POLICY.digest] }),
  rulesets: new Map([[POLICY.digest, POLICY]]),
};

/** A file with this text has no blob. An empty text deletes the file. */
const LOST = "lost";
const texts = new Map<string, string>();

function fileOf(
  layer: Layer,
  kind: DocumentKind,
  name: string,
  content: string | object,
): FileEntry {
  const text =
    typeof content === "string"
      ? content
      : JSON.stringify({ kind, name, ...content }, undefined, 1);
  const [path, sha256] = [documentPath(kind, name), hash("sha256", text)];
  if (text !== LOST) texts.set(sha256, text);
  return { key: keyOf(layer, path), layer, path, sha256, size: text.length };
}

const edit = fc
  .constantFrom<DocumentKind>(...KINDS, "Ruleset", "Ruleset", "Service")
  .chain((kind) =>
    fc
      .tuple(
        fc.constantFrom(Layer.CORE, Layer.CORE, Layer.ENVIRONMENT),
        fc.constantFrom("a", "b"),
        fc.oneof(
          { weight: 2, arbitrary: fc.constantFrom(...VARIANTS[kind]) },
          fc.constantFrom("", "", "", "", "{", LOST),
        ),
      )
      .map(([layer, name, content]) => fileOf(layer, kind, name, content)),
  );
const steps = fc.array(
  fc.record({
    edits: fc.array(edit, { minLength: 1, maxLength: 3 }),
    isDryRun: fc.constantFrom(false, false, true),
  }),
  { maxLength: 60, size: "max" },
);

function createChecker(): (files: readonly FileEntry[]) => AdmissionResult {
  const outbox = new Outbox();
  const tasks = new Context(outbox, () => ({ wallMs: 0, monotonicMs: 0, random: () => 0.5 }));
  const admission = new Admission(tasks, {
    *read(sha256): Task<BlobReadResult> {
      yield* yieldToMailbox();
      const text = texts.get(sha256);
      return text === undefined
        ? { ok: false, problem: "is missing" }
        : { ok: true, bytes: Buffer.from(text) };
    },
  });
  return (files) => {
    let result: AdmissionResult | undefined;
    tasks.start(admission.check(files), (outcome) => {
      if (!outcome.ok) throw outcome.error;
      result = outcome.value;
    });
    for (let effects = outbox.takeEffects(); effects.length > 0; effects = outbox.takeEffects()) {
      for (const effect of effects) {
        if (effect.kind === "again") tasks.handleMessage({ kind: "again", tag: effect.tag });
      }
    }
    if (result === undefined) throw new Error("the check did not finish");
    return result;
  };
}

/** Returns a function that renders one configuration after another, and gives all heads. */
function createRenderer(): (authored: Configuration) => object {
  const engine = new Engine();
  engine.apply(FLEET.map((workload) => ({ kind: "workload", workload })));
  const heads = {};
  return (authored) => {
    const configuration = withClusterPolicies(authored, CLUSTER);
    return Object.assign(
      heads,
      Object.fromEntries(flush(engine, [{ kind: "configuration", configuration }]).heads),
    );
  };
}

it("gives the findings and policies of a full admission after any edits, kept or not", async () => {
  const seen = new Set<string>();
  const property = fc.property(steps, (history) => {
    const [check, render] = [createChecker(), createRenderer()];
    let head: readonly FileEntry[] = [];
    for (const { edits, isDryRun } of history) {
      const files = [...new Map([...head, ...edits].map((file) => [file.key, file])).values()]
        .filter(({ size }) => size > 0)
        .sort((a, b) => (a.key < b.key ? -1 : 1));
      const result = check(files);
      expect(result.kind === "unreadable").toBe(files.some(({ sha256 }) => !texts.has(sha256)));
      if (result.kind === "unreadable") continue;
      const full = readTree(
        files.map((file) => ({
          ...file,
          layer: layerName(file),
          text: texts.get(file.sha256) ?? "",
        })),
      );
      const findings = result.kind === "refused" ? result.findings : result.warnings;
      expect(findings).toEqual(downgradeUnlessWritten(admitTree(full)));
      for (const { rule } of findings) seen.add(rule);
      if (result.kind === "refused") continue;
      expect(result.configuration).toEqual(full.configuration);
      expect(render(result.configuration)).toEqual(createRenderer()(full.configuration));
      for (const { document } of Object.values(full.documents).flat()) seen.add(document.kind);
      if (!isDryRun) head = files;
    }
  });
  await fc.assert(property, { numRuns: 60 });
  const rules = [
    "rule-id-duplicate",
    "workload-duplicate",
    "service-unknown",
    "address-group-unknown",
  ];
  expect([...seen]).toEqual(expect.arrayContaining([...KINDS, ...rules]));
});

it("counts the connection tests of unchanged documents towards the limit", () => {
  const tests = Array.from({ length: LIMITS.connectionTests }, () => TEST);
  const first = fileOf(Layer.CORE, "ConnectionTests", "a", { tests });
  const second = fileOf(Layer.CORE, "ConnectionTests", "b", { tests: [TEST] });
  const check = createChecker();
  expect(check([first]).kind).toBe("admitted");
  expect(check([first, second])).toMatchObject({ findings: [{ rule: "limit" }] });
});
