/**
 * `pnpm kubernetes:check` validates the chart and deploy/kubernetes without a cluster. It checks
 * every object against the Kubernetes client's types, the references between objects, the production
 * settings, and the NATS configuration with a real nats-server. Prints `N passed, M failed` last.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { renderChart } from "../../../scripts/kubernetes/helm.ts";
import { PLAIN_FOLDER, plainManifests } from "../../../scripts/kubernetes/plain-manifests.ts";
import { checkObject } from "./check-object.ts";
import { at, type Manifest, parseManifests, readKustomization } from "./manifests.ts";
import { checkNatsConf } from "./nats-conf.ts";
import { checkRelations } from "./relations.ts";

/** Objects of released manifests. `kubectl apply` deletes nothing, so none may be renamed. */
const RELEASED = [
  ...["registrar", "renderer", "version-keeper", "agent-gateway", "flow-keeper"].map(
    (name) => `Deployment ${name}`,
  ),
  "StatefulSet nats",
  "DaemonSet agent",
];

/** Every value that the defaults leave empty or that switches a part of a template. */
const CUSTOM = [
  "image.tag=test,image.pullSecrets={registry},storageClass=fast,nats.serviceType=NodePort",
  "controlPlane.env.RINGWALL_GUARD=7d,controlPlane.nodeSelector.pool=system",
  "controlPlane.tolerations[0].operator=Exists,revocations.persistent=false",
  "agent.pods=off,agent.env.RINGWALL_CUT_ESTABLISHED=yes,agent.nodeSelector.pool=web",
].join(",");

let passed = 0;
let failed = 0;

function check(name: string, problems: readonly string[]): void {
  if (problems.length === 0) passed += 1;
  else failed += 1;
  for (const problem of problems) process.stdout.write(`FAIL  ${name}: ${problem}\n`);
}

async function checkInstallation(title: string, manifests: readonly Manifest[]): Promise<void> {
  for (const { kind, name, object } of manifests) {
    check(`${title}: ${kind} ${name}`, checkObject(object));
  }
  check(`${title}: relations`, checkRelations(manifests));
  const config = at(find(manifests, "ConfigMap nats-config"), "data", "nats.conf");
  const servers = at(find(manifests, "StatefulSet nats"), "spec", "replicas");
  check(`${title}: nats`, await checkNatsConf(String(config), Number(servers)));
}

function find(manifests: readonly Manifest[], title: string): unknown {
  return manifests.find(({ kind, name }) => `${kind} ${name}` === title)?.object;
}

function isRefused(values: string): boolean {
  try {
    renderChart("--set", values);
    return false;
  } catch (error) {
    return String(error).includes("schema");
  }
}

for (const values of ["profile=small", "profile=ha", CUSTOM]) {
  const manifests = parseManifests("chart", renderChart("--set", values));
  await checkInstallation(values === CUSTOM ? "custom values" : values, manifests);
}
for (const values of ["profile=large", "agent.pod=nri", "agent.httpPort=0"]) {
  check(values, isRefused(values) ? [] : ["the values schema accepts it"]);
}

const plain = readKustomization(PLAIN_FOLDER);
await checkInstallation("deploy/kubernetes", plain);
for (const [file, text] of plainManifests()) {
  const isCurrent = readFileSync(join(PLAIN_FOLDER, file), "utf8") === text;
  check(file, isCurrent ? [] : ["differs from the chart; run `pnpm kubernetes:generate`"]);
}
for (const title of RELEASED) {
  const selector = JSON.stringify(at(find(plain, title), "spec", "selector", "matchLabels"));
  const released = JSON.stringify({ "app.kubernetes.io/name": title.split(" ")[1] });
  check(title, selector === released ? [] : ["is missing, or its immutable selector changed"]);
}
process.stdout.write(`${passed} passed, ${failed} failed\n`);
process.exitCode = failed === 0 ? 0 : 1;
