import { create } from "@bufbuild/protobuf";
import {
  type Configuration,
  differOnlyInQuarantineLabels,
  editUnit,
  effectiveWorkloads,
  findQuarantines,
  newUnit,
  quarantineEdits,
  readDocument,
  readTree,
  workloadSpec,
} from "@ringwall/policy";
import { layerName } from "@ringwall/streams";
import { type NatsServer, startNats } from "@ringwall/testkit";
import { Layer, WorkloadRecordSchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Rig, serviceFile, type TestFile } from "../../testing/rig.ts";

/** The texts of a tree by `<layer>/<path>`. */
type Files = ReadonlyMap<string, Required<TestFile>>;

const HOSTS = ["a", "b", "c"].map((id, at) => ({
  id,
  labels: { role: id === "c" ? "web" : "db" },
  addresses: [`10.0.0.${at + 1}`],
}));

const document = (kind: string, name: string, fields: object): Required<TestFile> => {
  const type = kind.toLowerCase();
  const text = JSON.stringify({ kind, name, ...fields });
  return { path: `policy/${type}/${name}/${type}.yaml`, text, layer: Layer.CORE };
};
const ruleset = (name: string, service: string) =>
  document("Ruleset", name, {
    scope: "role=db",
    rules: [{ peers: ["role=web"], services: [service] }],
  });
const BASE = [
  serviceFile("s1", 1),
  serviceFile("s2", 2),
  ruleset("r1", "s1"),
  document("Inventory", "db", { selector: "role=db", mode: "simulation" }),
  document("Inventory", "a", { workload: "a", labels: { zone: "x" } }),
];

const pick = fc.constantFrom;
const host = pick("a", "b", "c");
const service = pick("s1", "s2", "s3");
const settings = fc.record(
  {
    mode: pick("visibility", "simulation", "enforced"),
    labels: pick<object[]>({ zone: "x" }, { zone: "y" }, { rack: "r7" }),
  },
  { requiredKeys: [] },
);
const written = fc.oneof(
  fc.tuple(service, pick(1, 2, 3)).map(([name, port]) => serviceFile(name, port)),
  fc.tuple(pick("r1", "r2"), service).map(([name, uses]) => ruleset(name, uses)),
  fc
    .tuple(host, settings)
    .map(([id, more]) => document("Inventory", id, { workload: id, ...more })),
  fc
    .tuple(host, pick("db", "web"))
    .map(([id, role]) => document("Inventory", id, { workload: id, labels: { role } })),
  fc
    .tuple(pick("db", "all"), settings)
    .map(([name, more]) =>
      document("Inventory", name, { selector: name === "db" ? "role=db" : "role=db|web", ...more }),
    ),
);
const edit = fc
  .tuple(written, pick("put", "put", "put", "overlay", "delete"))
  .map(([file, how]): TestFile => {
    if (how === "delete") return { path: file.path };
    return how === "overlay" ? { ...file, layer: Layer.ENVIRONMENT } : file;
  });
const change = (maxLength: number) =>
  fc.uniqueArray(edit, { minLength: 1, maxLength, selector: ({ path }) => path });
/** A change, or the id of a host to quarantine or release. */
const later = fc.oneof({ weight: 3, arbitrary: change(1) }, { weight: 1, arbitrary: host });

let nats: NatsServer;
let rig: Rig;

beforeAll(async () => {
  nats = await startNats();
  rig = await Rig.connect(nats);
  await rig.says(await rig.keeper(), "");
  for (const each of HOSTS) await rig.register(each);
});

afterAll(async () => {
  await rig.close();
  await nats.stop();
});

async function readFiles(): Promise<Files> {
  const entries = (await rig.tree()).files.map(async ({ layer, path, sha256 }) => {
    const { data } = await rig.call("config.get-blob", { sha256 });
    return [`${layer}/${path}`, { layer, path, text: new TextDecoder().decode(data) }] as const;
  });
  return new Map(await Promise.all(entries));
}

function configurationOf(files: Files): Configuration {
  return readTree([...files.values()].map((file) => ({ ...file, layer: layerName(file) })))
    .configuration;
}

function hostsOf(files: Files) {
  return effectiveWorkloads(
    configurationOf(files),
    HOSTS.map((each) => workloadSpec(create(WorkloadRecordSchema, each))),
  );
}

function quarantined(files: Files): string[] {
  return findQuarantines(configurationOf(files)).map(({ workload }) => workload);
}

/** Quarantines a host, or releases it, as the CLI does. That must never be refused. */
async function toggleQuarantine(id: string): Promise<void> {
  const files = await readFiles();
  const isRelease = quarantined(files).includes(id);
  const plain = { addresses: [], allowedPrefixes: [], allowedWorkloads: [] };
  const { rulesets, obsolete, units } = quarantineEdits(configurationOf(files), {
    added: isRelease ? [] : [{ workload: id, ...plain }],
    released: isRelease ? [id] : [],
    isUnenforced: () =>
      hostsOf(files).find(({ workload }) => workload.id === id)?.mode !== "enforced",
  });
  const { path } = document("Inventory", id, {});
  const own = files.get(`${Layer.ENVIRONMENT}/${path}`) ?? files.get(`${Layer.CORE}/${path}`);
  const text = units.reduce((unit, [, each]) => editUnit(unit, each), own?.text ?? newUnit(id, id));
  const unit = { path, text, layer: own?.layer ?? Layer.ENVIRONMENT };
  const { result, warnings } = await rig.commit([
    ...rulesets,
    ...Array.from(obsolete, (path) => ({ path })),
    unit,
  ]);
  expect(result.case === "accepted" || result.value).toBe(true);
  expect(warnings.filter(({ rule }) => rule === "rollback-keeps")).toEqual([]);
}

async function reset(): Promise<void> {
  const rejects = (await rig.tree()).waiting?.commit?.inputs?.commitId;
  if (rejects !== undefined) await rig.call("config.commit", { rejects, environment: "prod" });
  for (const id of quarantined(await readFiles())) await toggleQuarantine(id);
  const others = [...(await readFiles()).values()].filter(
    ({ layer, path }) => layer !== Layer.CORE || !BASE.some((file) => file.path === path),
  );
  const { result } = await rig.commit([
    ...BASE,
    ...others.map(({ layer, path }) => ({ layer, path })),
  ]);
  expect(result.case).toBe("accepted");
}

/** True if two versions of a file differ at most in what a quarantine wrote. */
function isSame(a: Required<TestFile> | undefined, b: Required<TestFile> | undefined): boolean {
  if (a?.text === b?.text) return true;
  const [one, other] = [a, b].map((file) => file && readDocument(file.text, file.path).document);
  if ((one ?? other)?.kind !== "Inventory") return false;
  const unitOf = (each: typeof one) => (each?.kind === "Inventory" ? each.spec : undefined);
  return differOnlyInQuarantineLabels(unitOf(one), unitOf(other));
}

it("a later commit is refused, or the rollback undoes all of the waiting commit and none of it", {
  timeout: 600_000,
}, async () => {
  const seen = new Set<string>();
  const scenario = fc.property(
    change(3),
    fc.array(later, { minLength: 3, maxLength: 6 }),
    async (risky, steps) => {
      await reset();
      const before = await readFiles();
      await rig.commit(risky, { confirmWithinMs: 600_000 });
      const rejects = (await rig.tree()).waiting?.commit?.inputs?.commitId;
      fc.pre(rejects !== undefined);
      const waiting = await readFiles();
      for (const step of steps) {
        if (typeof step === "string") await toggleQuarantine(step);
        else seen.add(`${(await rig.commit(step, { keepQuarantines: true })).result.case}`);
      }
      const last = await readFiles();
      const { result } = await rig.call("config.commit", { rejects, environment: "prod" });
      expect(result.case).toBe("accepted");
      const after = await readFiles();

      for (const key of new Set(
        [before, waiting, last, after].flatMap((each) => [...each.keys()]),
      )) {
        const isRisky = before.get(key)?.text !== waiting.get(key)?.text;
        expect(isSame((isRisky ? before : last).get(key), after.get(key)), key).toBe(true);
      }
      expect(quarantined(after)).toEqual(quarantined(last));
      const [was, risked, is] = [before, waiting, after].map(hostsOf);
      let released = 0;
      for (const [at, { id }] of HOSTS.entries()) {
        const [former, meanwhile, now] = [was?.[at], risked?.[at], is?.[at]];
        for (const key of ["role", "zone", "rack"]) {
          if (former?.labels[key] !== meanwhile?.labels[key])
            expect(now?.labels[key], `${key} of ${id}`).toBe(former?.labels[key]);
        }
        if (quarantined(after).includes(id)) expect(now?.mode).toBe("enforced");
        else if (former?.mode !== meanwhile?.mode) {
          expect(now?.mode, `mode of ${id}`).toBe(former?.mode);
          if (meanwhile?.mode === "enforced") released += 1;
        }
      }
      expect((await rig.commits())[0]?.weakens).toBeGreaterThanOrEqual(released);
    },
  );
  await fc.assert(scenario, { numRuns: 60 });
  expect([...seen]).toEqual(expect.arrayContaining(["accepted", "error"]));
});
