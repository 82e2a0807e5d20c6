import type { V1Pod, V1PodSpec, V1Service } from "@kubernetes/client-node";
import { apply, kubectl, list, namespace, networkPolicy } from "../harness/kubectl.ts";
import { type Pod, podObject, readyPods } from "../harness/pods.ts";

/** `store` has policies. `tools` has none, so its new pods need no control plane. */
export const NAMESPACES = ["store", "tools"] as const;
export const APPS = ["web", "api", "db", "scanner"] as const;
export const PORTS = [5432, 8080] as const;
export type App = (typeof APPS)[number];

export function namespaceOf(app: App): string {
  return app === "scanner" ? "tools" : "store";
}

/** Four Deployments with Services, and the NetworkPolicies between them. */
export class Applications {
  /** Counts the edits of the database's policy. Odd ones also admit the namespace `tools`. */
  #edits = 0;
  #jobs = 0;

  async create(): Promise<void> {
    await apply([
      ...NAMESPACES.flatMap((name) => namespace(name)),
      ...this.#policies(),
      ...APPS.flatMap(deployment),
    ]);
  }

  async editPolicy(): Promise<void> {
    this.#edits += 1;
    await apply(this.#policies());
  }

  /** What the policies mean, written without any of Ringwall's code. */
  allows(from: App, to: App, port: number): boolean {
    if (from === "web" || to === "api") return from === "web" && to === "api" && port === 8080;
    if (to !== "db") return true;
    return port === 5432 && (from === "api" || (from === "scanner" && this.#edits % 2 === 1));
  }

  /**
   * Starts two Jobs. One ends once it has reached the database. The other calls the database from
   * its first moment, and fails if it ever gets through.
   */
  async startJobs(): Promise<void> {
    const [address] = await this.serviceAddresses("db");
    const call = `timeout 1 bash -c ': </dev/tcp/${address}/5432'`;
    this.#jobs += 1;
    await apply([
      job("migration", this.#jobs, `until ${call}; do sleep 0.2; done`),
      job("stranger", this.#jobs, `for _ in 1 2 3 4 5; do ${call} && exit 42; done; true`),
    ]);
  }

  /** Returns an application's pods, once its rollout is complete. */
  async pods(app: App): Promise<readonly Pod[]> {
    const namespace = namespaceOf(app);
    await kubectl("rollout", "status", "-n", namespace, `deployment/${app}`, "--timeout=3m");
    const pods = await list<V1Pod>("pods", "-n", namespace, "-l", `app=${app}`);
    const staying = pods.filter(({ metadata }) => !metadata?.deletionTimestamp);
    return readyPods(staying.map(({ metadata }) => ({ namespace, name: metadata?.name ?? "" })));
  }

  async serviceAddresses(app: App): Promise<readonly string[]> {
    const services = await list<V1Service>("services", "-n", namespaceOf(app));
    return services.find(({ metadata }) => metadata?.name === app)?.spec?.clusterIPs ?? [];
  }

  #policies(): object[] {
    const pods = (app: string) => ({ podSelector: { matchLabels: { app } } });
    const tools = {
      namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "tools" } },
    };
    const callers = [pods("api"), pods("migration"), ...(this.#edits % 2 === 1 ? [tools] : [])];
    return [
      networkPolicy("store", "web", {
        ...pods("web"),
        policyTypes: ["Egress"],
        egress: [{ to: [pods("api")] }],
      }),
      networkPolicy("store", "api", {
        ...pods("api"),
        ingress: [{ from: [pods("web")], ports: [{ port: 8080 }] }],
      }),
      networkPolicy("store", "db", {
        ...pods("db"),
        ingress: [{ from: callers, ports: [{ port: 5432 }] }],
      }),
    ];
  }
}

function template(app: string, command?: string[], spec: Partial<V1PodSpec> = {}): object {
  const container = command === undefined ? {} : { command };
  const pod = podObject({ namespace: "", name: app, node: "", container, spec });
  return { metadata: { labels: { app } }, spec: pod.spec };
}

function deployment(app: App): object[] {
  const metadata = { namespace: namespaceOf(app), name: app };
  const ports = PORTS.map((port) => ({ name: `tcp-${port}`, port }));
  return [
    {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata,
      spec: { selector: { matchLabels: { app } }, template: template(app) },
    },
    {
      apiVersion: "v1",
      kind: "Service",
      metadata,
      spec: { selector: { app }, ipFamilyPolicy: "PreferDualStack", ports },
    },
  ];
}

function job(app: string, number: number, script: string): object {
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { namespace: "store", name: `${app}-${number}` },
    spec: {
      template: template(app, ["bash", "-c", script], { restartPolicy: "Never" }),
      // An evicted pod is replaced, but a connection that should have been denied is final.
      podFailurePolicy: {
        rules: [{ action: "FailJob", onExitCodes: { operator: "In", values: [42] } }],
      },
    },
  };
}
