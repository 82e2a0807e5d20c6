// Checks every object against the Kubernetes client's types, the references between objects, the
// production settings, and the NATS configuration with a real nats-server.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import {
  SHARED_OPTION_NAMES,
  variableOf,
} from "../../../../packages/operator/console-server/src/shared/options.ts";
import {
  parseListenAddress,
  readSharedSettings,
} from "../../../../packages/operator/console-server/src/shared/settings.ts";
import { renderChart } from "../../../../scripts/kubernetes/helm.ts";
import { PLAIN_FOLDER, plainManifests } from "../../../../scripts/kubernetes/plain-manifests.ts";
import { checkObject } from "../check-object.ts";
import { at, type Manifest, parseManifests, readKustomization, records } from "../manifests.ts";
import { checkNatsConf } from "../nats-conf.ts";
import { checkRelations } from "../relations.ts";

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
  "gatewayRoutes=true",
  "setup.enabled=true,agent.seLinuxOptions.type=spc_t,startupTaint=example.com/new",
  "alerts.hosts={chat.example.org,10.0.0.9:8080},alerts.secret=alert-urls",
  "agent.pods=off,agent.env.RINGWALL_CUT_ESTABLISHED=yes,agent.nodeSelector.pool=web",
].join(",");

const CONSOLE = [
  "console.enabled=true,console.publicUrl=https://console.example.com",
  "console.oidc.issuer=https://id.example.com,console.oidc.clientId=ringwall",
  "console.observerGroups={Network Security}",
].join(",");

for (const values of ["profile=small", "profile=ha", CUSTOM]) {
  describe(values === CUSTOM ? "custom values" : values, () => {
    defineInstallationTests(parseManifests("chart", renderChart("--set", values)));
  });
}

for (const tls of ["console.tls.termination=console", "console.tls.termination=proxy"]) {
  describe(tls, () => {
    const manifests = parseManifests("chart", renderChart("--set", `${CONSOLE},${tls}`));

    it("every object matches its API type", { tags: "core" }, () => {
      expect(manifests.flatMap(({ object }) => checkObject(object))).toEqual([]);
    });

    it("the objects are consistent with each other", { tags: "core" }, () => {
      expect(checkRelations(manifests)).toEqual([]);
    });

    it("ringwall console accepts the variables that the chart gives it", { tags: "core" }, () => {
      const pod = at(find(manifests, "Deployment console"), "spec", "template", "spec");
      const [container] = records(at(pod, "containers"));
      const variables = new Map(
        records(container?.env).map(({ name, value }) => [name, `${value}`]),
      );
      const options = Object.fromEntries(
        SHARED_OPTION_NAMES.map((name) => [name, variables.get(variableOf(name))]),
      );
      const settings = readSharedSettings(options, parseListenAddress(options.listen ?? "", 0));
      expect(settings?.groups.observer.join()).toBe("Network Security");
    });
  });
}

describe("the chart refuses", () => {
  it.each([
    "profile=large",
    "agent.pod=nri",
    "agent.httpPort=0",
    "alerts.hosts={*}",
    "agent.cni.binDirectory=bin",
  ])("%s", { tags: "core" }, (values) => {
    expect(() => renderChart("--set", values)).toThrow("schema");
  });

  it("nats.storage=10GB", { tags: "core" }, () => {
    expect(() => renderChart("--set", "nats.storage=10GB")).toThrow("such as 10Gi");
  });

  it.each([
    ["console.oidc.issuer=", "set console.oidc.issuer"],
    ["console.tls.termination=proxy,console.serviceType=NodePort", "must be ClusterIP"],
  ])("%s", { tags: "core" }, (values, reason) => {
    expect(() => renderChart("--set", `${CONSOLE},${values}`)).toThrow(reason);
  });
});

describe("deploy/kubernetes", () => {
  const plain = readKustomization(PLAIN_FOLDER);
  defineInstallationTests(plain);

  for (const [file, text] of plainManifests()) {
    it(`${file} equals the chart's output`, { tags: "core" }, () => {
      const hint = "run `npm run generate manifests`";
      expect(readFileSync(join(PLAIN_FOLDER, file), "utf8"), hint).toBe(text);
    });
  }

  it("the boot gate is on, and only its own pods mount the CNI directories", {
    tags: "core",
  }, () => {
    const agent = JSON.stringify(find(plain, "DaemonSet agent"));
    expect(agent).toContain('{"name":"RINGWALL_BOOT_GATE","value":"open"}');
    expect(agent).not.toContain("/cni");
    expect(JSON.stringify(find(plain, "DaemonSet boot-gate"))).toContain("/opt/cni/bin");
  });

  it.each(RELEASED)("%s keeps its name and its immutable selector", { tags: "core" }, (title) => {
    expect(at(find(plain, title), "spec", "selector", "matchLabels")).toEqual({
      "app.kubernetes.io/name": title.split(" ")[1],
    });
  });
});

function defineInstallationTests(manifests: readonly Manifest[]): void {
  for (const { kind, name, object } of manifests) {
    it(`${kind} ${name} matches its API type`, { tags: "core" }, () => {
      expect(checkObject(object)).toEqual([]);
    });
  }

  it("the objects are consistent with each other", { tags: "core" }, () => {
    expect(checkRelations(manifests)).toEqual([]);
  });

  it("nats-server accepts its configuration", { tags: "core" }, async () => {
    const config = at(find(manifests, "ConfigMap nats-config"), "data", "nats.conf");
    const servers = at(find(manifests, "StatefulSet nats"), "spec", "replicas");
    expect(await checkNatsConf(String(config), Number(servers))).toEqual([]);
  });
}

function find(manifests: readonly Manifest[], title: string): unknown {
  return manifests.find(({ kind, name }) => `${kind} ${name}` === title)?.object;
}
