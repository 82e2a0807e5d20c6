import { Backoff } from "@ringwall/basics";
import { type RouteAccess, withdrawStatuses } from "@ringwall/kubernetes/routes";
import { type Cluster, describeFailure, statusOf } from "./cluster.ts";
import type { Log } from "./model-feed.ts";
import { pause } from "./pause.ts";

const FORBIDDEN = 403;
const NOT_FOUND = 404;
const RETRY_FIRST_MS = 1_000;
const RETRY_MAX_MS = 300_000;

/** For a registrar that follows no routes: removes the statuses that an earlier one has written. */
export async function withdrawRoutes(
  { cluster, log }: { readonly cluster: Cluster; readonly log: Log },
  signal: AbortSignal,
): Promise<void> {
  const access: RouteAccess = {
    list: (kind) =>
      cluster.list(kind, signal).then(
        ({ items }) => items,
        (error: unknown) => {
          // A registrar that was never meant to follow routes may lack the right.
          if (statusOf(error) === NOT_FOUND || statusOf(error) === FORBIDDEN) return [];
          throw error;
        },
      ),
    writeStatus: (target, object) => cluster.writeStatus(target, object, signal),
  };
  const backoff = new Backoff(RETRY_FIRST_MS, RETRY_MAX_MS);
  while (!signal.aborted) {
    try {
      const routes = await withdrawStatuses(access);
      if (routes > 0)
        log("info", "withdrew the status of routes that are no longer followed", { routes });
      return;
    } catch (error) {
      if (signal.aborted) return;
      log("warn", "the routes' status can't be withdrawn; trying again", {
        detail: describeFailure(error),
      });
      await pause(backoff.nextMs(), signal);
    }
  }
}
