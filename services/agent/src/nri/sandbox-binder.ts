import type { AgentLog, GuestProgress, LocalGuest, TableEnforcer } from "@ringwall/agent";
import { podWorkloadId } from "@ringwall/kubernetes";
import type { Container, PodSandbox } from "./gen/nri_pb.ts";
import { liveSandboxes } from "./live-sandboxes.ts";

/**
 * After a pod has waited in vain for its policy, no pod waits for this long. The runtime makes one
 * call at a time, so while the control plane is down, the waits of all starting pods would add up.
 */
const NO_WAIT_MS = 10_000;

const NO_ADDRESSES =
  "the container runtime does not report pod addresses over NRI, which needs containerd 2.1 or CRI-O 1.32";

export interface SandboxBinderOptions {
  readonly enforcer: TableEnforcer;
  /** Pods of these namespaces are open until their policy arrives. */
  readonly exemptNamespaces: ReadonlySet<string>;
  readonly log: AgentLog;
}

/** Turns the container runtime's pod events into bindings. */
export class SandboxBinder {
  readonly #options: SandboxBinderOptions;
  /** Sandboxes that have stopped but are not removed yet. Their addresses may have new holders. */
  readonly #stopped = new Set<string>();
  /** Undefined until the runtime has reported a pod with a network of its own. */
  #reportsAddresses: boolean | undefined;
  #waitsAgainAtMs = 0;

  constructor(options: SandboxBinderOptions) {
    this.#options = options;
  }

  /** Replaces all bindings. A sandbox without a process or a container is bound by `beforeContainer`. */
  synchronize(pods: readonly PodSandbox[], containers: readonly Container[]): void {
    const running = liveSandboxes(pods, containers);
    this.#stopped.clear();
    this.#reportsAddresses = undefined;
    this.#options.enforcer.setSourceProblem("");
    const guests = running.flatMap((pod) => this.#guestOf(pod) ?? []);
    if (guests.length === 0 && running.some(hasOwnNetwork)) {
      this.#noteMissingAddresses();
    } else {
      if (guests.length > 0) this.#reportsAddresses = true;
      this.#options.enforcer.replace(guests);
    }
  }

  /** Binds a new sandbox, and waits at most `limitMs` for its policy and for the kernel. */
  async run(pod: PodSandbox, limitMs: number): Promise<void> {
    const guest = this.#add(pod, Date.now());
    if (guest === undefined) return;
    const waitsForPolicy = !guest.isExempt && performance.now() >= this.#waitsAgainAtMs;
    const progress = await this.#waitFor(
      guest.key,
      limitMs,
      ({ isInstalled, hasPolicy }) => isInstalled && (hasPolicy || !waitsForPolicy),
    );
    if (progress?.hasPolicy !== false) return;
    if (waitsForPolicy) this.#waitsAgainAtMs = performance.now() + NO_WAIT_MS;
    this.#options.log("info", "a pod is starting before its policy has arrived", {
      guest: guest.workload,
      meanwhile: progress.needsRules ? "closed" : "open",
    });
  }

  /**
   * Waits at most `limitMs` for the pod's rules. Returns false if the pod needs rules that the kernel
   * does not have, so that its container must not start yet.
   */
  async beforeContainer(pod: PodSandbox, limitMs: number): Promise<boolean> {
    const guest = this.#stopped.has(pod.id) ? undefined : this.#add(pod);
    if (guest === undefined) return true;
    const progress = await this.#waitFor(guest.key, limitMs, ({ isInstalled }) => isInstalled);
    return progress === undefined || progress.isInstalled || !progress.needsRules;
  }

  stop(pod: PodSandbox): void {
    this.#stopped.add(pod.id);
    this.#options.enforcer.delete(pod.id);
  }

  remove(pod: PodSandbox): void {
    this.#stopped.delete(pod.id);
    this.#options.enforcer.delete(pod.id);
  }

  #add(pod: PodSandbox, startedMs?: number): LocalGuest | undefined {
    const { enforcer } = this.#options;
    const guest = this.#guestOf(pod);
    if (guest === undefined) {
      if (this.#reportsAddresses === undefined && hasOwnNetwork(pod)) this.#noteMissingAddresses();
      return undefined;
    }
    if (this.#reportsAddresses === false) {
      enforcer.setSourceProblem("");
      enforcer.replace([]);
    }
    this.#reportsAddresses = true;
    enforcer.add({ ...guest, ...(startedMs !== undefined && { startedMs }) });
    return guest;
  }

  #guestOf(pod: PodSandbox): LocalGuest | undefined {
    const isOnHostNetwork = Boolean(pod.linux?.namespaces.length) && !hasOwnNetwork(pod);
    if (isOnHostNetwork || pod.ips.length === 0) return undefined;
    return {
      key: pod.id,
      workload: podWorkloadId(pod.namespace, pod.name),
      instance: pod.uid,
      addresses: pod.ips,
      namespace: pod.namespace,
      isExempt: this.#options.exemptNamespaces.has(pod.namespace),
    };
  }

  /**
   * Older runtimes leave the addresses out. See https://github.com/containerd/containerd/pull/10921
   * and https://github.com/cri-o/cri-o/pull/8731.
   */
  #noteMissingAddresses(): void {
    this.#reportsAddresses = false;
    this.#options.enforcer.setSourceProblem(`${NO_ADDRESSES}; upgrade it, or set --pods registry`);
  }

  /** Returns the guest's progress once `isDone` accepts it, the guest is gone, or the time is up. */
  #waitFor(
    key: string,
    limitMs: number,
    isDone: (progress: GuestProgress) => boolean,
  ): Promise<GuestProgress | undefined> {
    const { enforcer } = this.#options;
    return new Promise((resolve) => {
      const finish = () => {
        clearTimeout(timer);
        unwatch();
        resolve(enforcer.progress(key));
      };
      const check = () => {
        const progress = enforcer.progress(key);
        if (progress === undefined || isDone(progress)) finish();
      };
      const timer = setTimeout(finish, limitMs).unref();
      const unwatch = enforcer.watch(check);
      check();
    });
  }
}

function hasOwnNetwork(pod: PodSandbox): boolean {
  return pod.linux?.namespaces.some(({ type }) => type === "network") ?? false;
}
