/** What the warnings about routes have in common. */
import { abbreviateList } from "@ringwall/basics";
import type { RoutedPort } from "./resolved-route.ts";

const NAMES_SHOWN = 3;

export interface RouteWarning {
  readonly kind:
    | "empty"
    | "panicking"
    | "refusing"
    | "on-fallback"
    | "fallback-empty"
    | "connections-reset"
    | "denied"
    | "port-lost"
    | "port-unserved"
    | "family-withheld"
    | "families-mixed"
    | "caller-unmatched"
    | "kube-proxy"
    | "no-share"
    | "slices-unknown"
    | "service-setting";
  readonly message: string;
}

/** Names a dialled port, such as `tcp/80`. */
export function portText({
  protocol,
  servicePort,
}: Pick<RoutedPort, "protocol" | "servicePort">): string {
  return `${protocol}/${servicePort}`;
}

/** Lists a few names, and counts the others. */
export function listed(names: readonly string[]): string {
  return abbreviateList(names, NAMES_SHOWN);
}
