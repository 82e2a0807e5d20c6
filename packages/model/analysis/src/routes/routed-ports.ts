/** Turns the shares that a kernel gets into the ports of a `ResolvedRoute`. */
import { formatEndpoint, type PortShares } from "@ringwall/routes";
import type { RoutedEndpoint, RoutedPort, RoutedSplit } from "./resolved-route.ts";
import { portText } from "./route-texts.ts";

/** The workload behind an endpoint. */
export type Owner = Pick<RoutedEndpoint, "workload" | "slice" | "container">;

/** Returns the `possible` endpoints of each port, without the workloads that get its calls now. */
export function standbyPorts(
  possible: readonly PortShares[],
  dialled: readonly Omit<RoutedPort, "isSecondary">[],
  owners: ReadonlyMap<string, Owner>,
): RoutedPort[] {
  return possible.flatMap(({ splits, ...port }) => {
    const same = dialled.filter((each) => portText(each) === portText(port));
    const used = new Set(same.flatMap(({ endpoints }) => endpoints.map((each) => each.workload)));
    const endpoints = mergeEndpoints(splits, owners)
      .filter(({ workload }) => !used.has(workload))
      .map((each) => ({ ...each, share: 0 }));
    return endpoints.length === 0 ? [] : { ...port, shares: [], endpoints, isSecondary: false };
  });
}

export function markSecondary(
  ports: readonly Omit<RoutedPort, "isSecondary">[],
  standby: readonly RoutedPort[],
  splits: readonly RoutedSplit[],
): RoutedPort[] {
  type Port = (typeof ports)[number];
  const isCommon = (port: Port) =>
    splits.every(
      ({ endpoints, candidatePorts }, at) =>
        endpoints === 0 || port.shares[at] !== 0 || candidatePorts.includes(portText(port)),
    );
  const socketsOf = ({ protocol, endpoints }: Port) =>
    endpoints.map(({ address, port }) => `${protocol} ${address} ${port}`);
  const shared = ports.filter(isCommon);
  const waiting = standby.filter((port) => shared.some((one) => portText(one) === portText(port)));
  const common = new Set([...shared, ...waiting].flatMap(socketsOf));
  return ports.map((port) => ({
    ...port,
    isSecondary: !isCommon(port) && socketsOf(port).every((socket) => common.has(socket)),
  }));
}

/** An endpoint that matches several splits gets a share through each. */
export function mergeEndpoints(
  splits: PortShares["splits"],
  owners: ReadonlyMap<string, Owner>,
): RoutedEndpoint[] {
  const merged = new Map<string, RoutedEndpoint>();
  for (const endpoint of splits.flatMap(({ endpoints }) => endpoints)) {
    const text = formatEndpoint(endpoint);
    const { address, port } = endpoint;
    const share = (merged.get(text)?.share ?? 0) + endpoint.share;
    merged.set(text, { workload: "", ...owners.get(text), address, port, share });
  }
  return [...merged.values()].sort((a, b) => (a.workload < b.workload ? -1 : 1));
}

/** Rendered weights are rounded to a billionth. That must not make equal shares differ. */
export function rounded(share: number): number {
  return Number(share.toPrecision(6));
}
