import { type Container, ContainerState, type PodSandbox } from "./gen/nri_pb.ts";

/**
 * Returns the listed sandboxes that may be running. NRI has no state for a sandbox, and runtimes also
 * list stopped ones, with their former addresses and any container that never started. See
 * `ListPodSandboxes` and `ListContainers` in containerd's internal/cri/nri and CRI-O's server/nri-api.go.
 *
 * A sandbox with a process or a started container is running. CRI-O's usually have no process, so one
 * with a created container may be about to start. It counts unless a running sandbox has replaced it.
 */
export function liveSandboxes(
  pods: readonly PodSandbox[],
  containers: readonly Container[],
): PodSandbox[] {
  const started = new Set<string>();
  const created = new Set<string>();
  for (const { podSandboxId, state } of containers) {
    const isStarted = state === ContainerState.RUNNING || state === ContainerState.PAUSED;
    if (isStarted) started.add(podSandboxId);
    else if (state !== ContainerState.STOPPED) created.add(podSandboxId);
  }
  const isRunning = ({ id, pid }: PodSandbox) => pid > 0 || started.has(id);
  const claimsOf = ({ namespace, name, uid, ips }: PodSandbox) => [
    `${namespace}/${name}/${uid}`,
    ...ips,
  ];
  const taken = new Set(pods.filter(isRunning).flatMap(claimsOf));
  const isReplaced = (pod: PodSandbox) => claimsOf(pod).some((claim) => taken.has(claim));
  return pods.filter((pod) => isRunning(pod) || (created.has(pod.id) && !isReplaced(pod)));
}
