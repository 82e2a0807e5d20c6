import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import type { AppsV1Api, V1Pod } from "@kubernetes/client-node";
import { messageOf } from "@ringwall/basics";
import { ignoreNotFound, throwApiError } from "./api-errors.ts";
import { AGENT_PODS, JOIN_SECRET, type Release, readSecret, SETUP_LABEL } from "./key-secrets.ts";
import { mapPages } from "./map-pages.ts";
import { mayRunOn } from "./read-nodes.ts";

const RUN_LABEL = "ringwall.io/cleanup";
const POLL_INTERVAL_MS = 1000;

/** The nodes whose rules were removed, and the others. */
export interface CleanupResult {
  readonly cleaned: readonly string[];
  readonly unreached: readonly { readonly node: string; readonly reason: string }[];
}

/**
 * Runs a pod that removes Ringwall's rules on each node. A node's pod starts only after the agents'
 * DaemonSet and that node's agent are gone, so nothing can restore the rules.
 */
export class NodeCleanup {
  readonly #release: Release;
  readonly #apps: AppsV1Api;
  readonly #template: V1Pod;
  readonly #run = randomUUID();
  readonly #cleaned = new Set<string>();
  /** Why each node is not clean yet. */
  readonly #reasons = new Map<string, string>();

  /** The node selector and affinity of `template` select the nodes. */
  constructor(release: Release, apps: AppsV1Api, template: V1Pod) {
    this.#release = release;
    this.#apps = apps;
    this.#template = template;
  }

  /** Changes nothing and returns undefined while the DaemonSet exists. */
  async run(isTimeUp: () => boolean): Promise<CleanupResult | undefined> {
    if (await this.#isInstalled()) return undefined;
    const nodes = await this.#listNodes();
    let pending = nodes.filter(({ isReachable }) => isReachable).map(({ node }) => node);
    while (pending.length > 0 && !isTimeUp()) {
      await this.#advance(pending).catch((error: unknown) => {
        for (const node of pending) this.#reasons.set(node, messageOf(error));
      });
      pending = pending.filter((node) => !this.#cleaned.has(node));
      if (pending.length > 0) await delay(POLL_INTERVAL_MS);
    }
    await this.#deleteLeftovers();
    const remaining = new Set((await this.#listNodes()).map(({ node }) => node));
    const unreached = nodes
      .filter(({ node }) => remaining.has(node) && !this.#cleaned.has(node))
      .map(({ node }) => ({
        node,
        reason: this.#reasons.get(node) ?? "its kubelet does not respond",
      }));
    return { cleaned: [...this.#cleaned].sort(), unreached };
  }

  async #advance(nodes: readonly string[]): Promise<void> {
    if (await this.#isInstalled()) throw new Error("Ringwall was installed again");
    const agents = await this.#podsByNode(AGENT_PODS);
    const pods = await this.#podsByNode(`${RUN_LABEL}=${this.#run}`);
    for (const node of nodes) {
      const pod = pods.get(node);
      if (pod?.hasSucceeded) this.#cleaned.add(node);
      else if (pod !== undefined) this.#reasons.set(node, pod.state);
      else if (agents.has(node)) this.#reasons.set(node, "its agent has not stopped");
      else this.#reasons.set(node, await this.#startPod(node).then(() => "Pending", messageOf));
    }
  }

  async #isInstalled(): Promise<boolean> {
    const agents = await this.#apps
      .readNamespacedDaemonSet({ namespace: this.#release.namespace, name: "agent" })
      .catch(ignoreNotFound);
    return agents !== undefined && !agents.metadata?.deletionTimestamp;
  }

  async #startPod(nodeName: string): Promise<void> {
    const { core, namespace } = this.#release;
    const { metadata, spec } = this.#template;
    const body = {
      metadata: { ...metadata, labels: { ...metadata?.labels, [RUN_LABEL]: this.#run } },
      spec: { containers: [], ...spec, nodeName },
    };
    await core.createNamespacedPod({ namespace, body }).catch(throwApiError);
  }

  async #deleteLeftovers(): Promise<void> {
    const { core, namespace } = this.#release;
    // A pod that started late could remove the rules of the next installation.
    const labelSelector = `${RUN_LABEL}=${this.#run}`;
    await core
      .deleteCollectionNamespacedPod({ namespace, labelSelector, gracePeriodSeconds: 0 })
      .catch(throwApiError);
    // Without the join token, the next setup runs again, which it must if the volumes are deleted.
    const token = await readSecret(this.#release, JOIN_SECRET);
    if (token?.metadata?.labels?.[SETUP_LABEL] === undefined || (await this.#isInstalled())) return;
    await core.deleteNamespacedSecret({ namespace, name: JOIN_SECRET }).catch(ignoreNotFound);
  }

  async #listNodes(): Promise<{ node: string; isReachable: boolean }[]> {
    const nodes = await mapPages(
      (page) => this.#release.core.listNode(page),
      (node) => ({
        node: node.metadata?.name ?? "",
        isReachable:
          node.status?.conditions?.find(({ type }) => type === "Ready")?.status !== "Unknown",
        isSelected: mayRunOn(this.#template.spec, node),
      }),
    );
    return nodes.filter(({ isSelected }) => isSelected);
  }

  async #podsByNode(labelSelector: string): Promise<Map<string, PodProgress>> {
    const { core, namespace } = this.#release;
    return new Map(
      await mapPages(
        (page) => core.listNamespacedPod({ ...page, namespace, labelSelector }),
        (pod) => [pod.spec?.nodeName ?? "", progressOf(pod)] as const,
      ),
    );
  }
}

interface PodProgress {
  readonly hasSucceeded: boolean;
  readonly state: string;
}

function progressOf({ status }: V1Pod): PodProgress {
  const { state, lastState } = status?.containerStatuses?.[0] ?? {};
  const ended = state?.terminated ?? lastState?.terminated;
  const detail = ended?.message ?? state?.waiting?.reason ?? status?.message ?? status?.phase;
  return { hasSucceeded: ended?.exitCode === 0, state: detail?.trim() ?? "Pending" };
}
