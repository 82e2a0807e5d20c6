/**
 * `.ci/run kubernetes` validates the chart and deploy/kubernetes without a cluster. It checks
 * every object against the Kubernetes client's types, the references between objects, the production
 * settings, and the NATS configuration with a real nats-server. Prints `N passed, M failed` last.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  SHARED_OPTION_NAMES,
  variableOf,
} from "../../../packages/console-server/src/shared/options.ts";
import {
  parseListenAddress,
  readSharedSettings,
} from "../../../packages/console-server/src/shared/settings.ts";
import { renderChart } from "../../../scripts/kubernetes/helm.ts";
import { PLAIN_FOLDER, plainManifests } from "../../../scripts/kubernetes/plain-manifests.ts";
import { checkObject } from "./check-object.ts";
import { at, type Manifest, parseManifests, readKustomization, records } from "./manifests.ts";
import { checkNatsConf } from "./nats-conf.ts";
import { checkRelations } from "./relations.ts";
import { checkStores } from "./store-checks.ts";
import { checkValues } from "./value-checks.ts";
import { checkVersionChange } from "./version-checks.ts";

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
  "setup.enabled=true,agent.seLinuxOptions.type=spc_t,startupTaint=ringwall.io/agent-not-ready",
  "alerts.hosts={chat.example.org,10.0.0.9:8080},alerts.secret=alert-urls",
  "agent.pods=off,agent.env.RINGWALL_CUT_ESTABLISHED=yes,agent.nodeSelector.pool=web",
].join(",");

const CONSOLE = [
  "console.enabled=true,console.publicUrl=https://console.example.com",
  "console.oidc.issuer=https://id.example.com,console.oidc.clientId=ringwall",
  "console.observerGroups={Network Security}",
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

/** Checks that `ringwall console` accepts the variables that the chart gives it. */
function checkConsoleOptions(manifests: readonly Manifest[]): string[] {
  const pod = at(find(manifests, "Deployment console"), "spec", "template", "spec");
  const [container] = records(at(pod, "containers"));
  const variables = new Map(records(container?.env).map(({ name, value }) => [name, `${value}`]));
  const options = Object.fromEntries(
    SHARED_OPTION_NAMES.map((name) => [name, variables.get(variableOf(name))]),
  );
  try {
    const settings = readSharedSettings(options, parseListenAddress(options.listen ?? "", 0));
    return settings?.groups.observer.join() === "Network Security" ? [] : ["its groups differ"];
  } catch (error) {
    return [String(error)];
  }
}

function isRefused(values: string, reason = "schema"): boolean {
  try {
    renderChart("--set", values);
    return false;
  } catch (error) {
    return String(error).includes(reason);
  }
}

for (const values of ["profile=small", "profile=ha", CUSTOM]) {
  const manifests = parseManifests("chart", renderChart("--set", values));
  await checkInstallation(values === CUSTOM ? "custom values" : values, manifests);
}
for (const values of ["profile=large", "agent.pod=nri", "agent.httpPort=0", "alerts.hosts={*}"]) {
  check(values, isRefused(values) ? [] : ["the values schema accepts it"]);
}
checkValues(check);
checkVersionChange(check);
await checkStores(check);
check("nats.storage=10GB", isRefused("nats.storage=10GB", "such as 10Gi") ? [] : ["is accepted"]);
for (const tls of ["console.tls.termination=console", "console.tls.termination=proxy"]) {
  const manifests = parseManifests("chart", renderChart("--set", `${CONSOLE},${tls}`));
  check(
    `${tls}: objects`,
    manifests.flatMap(({ object }) => checkObject(object)),
  );
  check(`${tls}: relations`, checkRelations(manifests));
  check(`${tls}: options`, checkConsoleOptions(manifests));
}
for (const [values, reason] of [
  ["console.oidc.issuer=", "set console.oidc.issuer"],
  ["console.tls.termination=proxy,console.serviceType=NodePort", "must be ClusterIP"],
]) {
  check(`${values}`, isRefused(`${CONSOLE},${values}`, reason) ? [] : ["the chart accepts it"]);
}

const plain = readKustomization(PLAIN_FOLDER);
await checkInstallation("deploy/kubernetes", plain);
for (const [file, text] of plainManifests()) {
  const isCurrent = readFileSync(join(PLAIN_FOLDER, file), "utf8") === text;
  check(file, isCurrent ? [] : ["differs from the chart; run `npm run generate manifests`"]);
}
for (const title of RELEASED) {
  const selector = JSON.stringify(at(find(plain, title), "spec", "selector", "matchLabels"));
  const released = JSON.stringify({ "app.kubernetes.io/name": title.split(" ")[1] });
  check(title, selector === released ? [] : ["is missing, or its immutable selector changed"]);
}
process.stdout.write(`${passed} passed, ${failed} failed\n`);
process.exitCode = failed === 0 ? 0 : 1;
