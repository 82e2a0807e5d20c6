/** Says why the rules of a guest do not apply to all of its containers, and what to do. */
import {
  type Container,
  type ContainerList,
  createGuestGap,
  type GuestGap,
  GuestGapKind,
  MAX_GUEST_ADDRESSES,
} from "@ringwall/wire";
import { containerGuestId } from "@ringwall/wire/node";

/** `excess` has those of the guest's containers for whose addresses it has no room. */
export function findContainerGaps(
  workload: string,
  containers: readonly Container[],
  excess: readonly Container[],
  listed: ReadonlyMap<string, string>,
  isEnforced: boolean,
): GuestGap[] {
  const gaps: GuestGap[] = [];
  const add = (kind: GuestGapKind, detail: string): void => {
    gaps.push(createGuestGap({ workload, kind, detail }));
  };
  const state = isEnforced ? "closed" : "without rules";
  const bypass = containers.find(({ unprotected }) => unprotected !== "");
  if (bypass !== undefined) add(GuestGapKind.BYPASS, describeBypass(bypass));
  const unverified = containers.find(({ lacksImage }) => lacksImage);
  if (unverified !== undefined) {
    const effect = unverified.claims.length > 0 ? `is ${state}` : "serves no route";
    const cause = "its image is gone, so its labels cannot be verified";
    add(
      GuestGapKind.UNSPECIFIED,
      `the container ${unverified.title} ${effect}: ${cause}; recreate it`,
    );
  }
  const taken = containers.flatMap(({ addresses }) => addresses).find((each) => listed.has(each));
  if (taken !== undefined) {
    const cause = `its container at ${taken} has the rules of ${listed.get(taken)}`;
    add(GuestGapKind.UNLISTED, `${cause}; remove that address from the guests file`);
  }
  if (excess.length > 0) {
    const cause = `a guest can have ${MAX_GUEST_ADDRESSES} addresses, which leaves ${excess.length} of its containers ${state}`;
    add(GuestGapKind.TOO_MANY_ADDRESSES, `${cause}; use fewer replicas or networks`);
  }
  return gaps;
}

/** Returns the guests whose containers all count as those of another service, with one such container. */
export function coveredGuests(host: string, { containers }: ContainerList): Map<string, Container> {
  const covered = new Map<string, Container>();
  for (const each of containers)
    if (each.coveredName !== undefined) covered.set(containerGuestId(host, each.coveredName), each);
  for (const { name } of containers)
    if (name !== undefined) covered.delete(containerGuestId(host, name));
  return covered;
}

/** A covered service gets no guest. One that it has from earlier would take a quarantine without any effect. */
export function findCoveredGaps(
  host: string,
  { containers }: ContainerList,
  known: ReadonlySet<string>,
): GuestGap[] {
  const gaps = new Map<string, GuestGap>();
  for (const container of containers) {
    const { title, name, coveredName } = container;
    const workload = coveredName && containerGuestId(host, coveredName);
    if (workload === undefined || !known.has(workload)) continue;
    const fix = `run \`ringwall workload deregister ${workload}\``;
    const detail =
      name === undefined
        ? `the container ${title} ${container.unprotected}; recreate it`
        : `the container ${title} has the network and the rules of ${containerGuestId(host, name)}; ${fix}`;
    gaps.set(workload, createGuestGap({ workload, kind: GuestGapKind.BYPASS, detail }));
  }
  return [...gaps.values()];
}

function describeBypass({ title, unprotected, networkOwner }: Container): string {
  const fix =
    networkOwner === ""
      ? "use only bridge networks"
      : `give it a bridge network of its own, or run ${networkOwner} on one in the same project`;
  return `the container ${title} is unprotected (${unprotected}); ${fix}`;
}
