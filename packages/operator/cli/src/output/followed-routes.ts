import type { ServiceStatusResponse } from "@ringwall/wire";

/** The state of the Gateway API routes that the registrar follows. */
export interface FollowedRouteStatus {
  readonly accepted: number;
  /** Why the routes may not match the cluster; empty if they do. */
  readonly unavailable: string;
  /** The first of the problems. */
  readonly problems: readonly { readonly object: string; readonly message: string }[];
  readonly problemCount: number;
}

/** Returns undefined unless a registrar follows such routes. */
export function followedRouteStatus(
  services: readonly ServiceStatusResponse[],
): FollowedRouteStatus | undefined {
  const routes = services.find(({ followedRoutes }) => followedRoutes)?.followedRoutes;
  if (routes === undefined) return undefined;
  const { accepted, unavailable, problemCount } = routes;
  const problems = routes.problems.map(({ object, message }) => ({ object, message }));
  return { accepted, unavailable, problems, problemCount };
}
