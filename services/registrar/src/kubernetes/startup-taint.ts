import { DONE, failure, type Result } from "@ringwall/basics";
import type { Api } from "@ringwall/bus";
import type { ClusterNode } from "@ringwall/kubernetes";
import { NODE_ATTRIBUTE, Presence } from "@ringwall/wire";
import { type Cluster, describeFailure, statusOf } from "./cluster.ts";
import type { Log } from "./model-feed.ts";
import { type Registered, readRegistered } from "./registered-workloads.ts";

/** Maximum concurrent patches. */
const CONCURRENCY = 8;

const FORBIDDEN = 403;

/** What the removal of the start-up taint needs from the adapter. */
export interface StartupTaintDeps {
  readonly cluster: Cluster;
  readonly api: Api;
  readonly log: Log;
  /** The key of the taint with which new nodes register. Default: none. */
  readonly startupTaint?: string;
}

/** Removes the start-up taint from each node whose agent reports that it protects new pods. */
export class StartupTaint {
  readonly #deps: StartupTaintDeps;
  readonly #tainted = new Map<string, ClusterNode>();
  /** The reason that was last logged for each tainted node. */
  readonly #reasons = new Map<string, string>();

  constructor(deps: StartupTaintDeps) {
    this.#deps = deps;
  }

  /** Call for each change of a Node. `node` is undefined if it is gone. */
  nodeChanged(id: string, node: ClusterNode | undefined): void {
    const { startupTaint } = this.#deps;
    if (startupTaint && node?.taints.includes(startupTaint)) {
      this.#tainted.set(id, node);
    } else {
      this.#tainted.delete(id);
      this.#reasons.delete(id);
    }
  }

  /** Runs one round over the tainted nodes. */
  async remove(signal: AbortSignal): Promise<void> {
    if (this.#tainted.size === 0) return;
    const { nodes } = await readRegistered(this.#deps, signal, { ids: [...this.#tainted.keys()] });
    const registered = new Map(nodes.map((each) => [each.id, each]));
    const queue = [...this.#tainted].values();
    const work = async (): Promise<void> => {
      for (const [id, node] of queue) {
        const unprotected = whyUnprotected(node, registered.get(id));
        const result =
          unprotected === undefined ? await this.#patch(node, signal) : failure(unprotected);
        if (result.ok || result.reason === this.#reasons.get(id) || signal.aborted) continue;
        const { reason } = result;
        if (this.#tainted.has(id)) this.#reasons.set(id, reason);
        this.#deps.log("info", "a node keeps its start-up taint", { node: node.name, reason });
      }
    };
    await Promise.all(Array.from({ length: CONCURRENCY }, work));
  }

  /**
   * Removes the taint. The patch's tests reject it if the Node has been replaced or its
   * taints have moved, so it never removes another taint.
   */
  async #patch(node: ClusterNode, signal: AbortSignal): Promise<Result> {
    const { cluster, log, startupTaint } = this.#deps;
    const patch: object[] = [{ op: "test", path: "/metadata/uid", value: node.uid }];
    for (const [index, key] of [...node.taints.entries()].reverse()) {
      if (key !== startupTaint) continue;
      const path = `/spec/taints/${index}`;
      patch.push({ op: "test", path: `${path}/key`, value: key }, { op: "remove", path });
    }
    try {
      await cluster.patchNode(node.name, patch, signal);
      log("info", "a node's start-up taint was removed", { node: node.name });
      return DONE;
    } catch (error) {
      return failure(
        statusOf(error) === FORBIDDEN
          ? "the registrar's ClusterRole lacks patch on nodes"
          : `the patch failed (${statusOf(error) ?? describeFailure(error)}); trying again`,
      );
    }
  }
}

/** The kernel's tables last for one boot, so the boot id excludes a former node of the same name. */
function whyUnprotected(node: ClusterNode, registered: Registered | undefined): string | undefined {
  if (registered === undefined) return "its agent has not joined";
  const { presence, attributes } = registered;
  if (presence !== Presence.LIVE) return "its agent is offline or revoked";
  const boot = attributes[NODE_ATTRIBUTE.protectedBoot];
  if (!boot) {
    return (
      attributes[NODE_ATTRIBUTE.unprotected] ?? "its agent does not report that it enforces pods"
    );
  }
  return boot === node.bootId ? undefined : "its agent has not reported since the node booted";
}
