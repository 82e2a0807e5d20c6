import { type Expiry, readExpiries } from "@ringwall/bus/client";
import { findContext } from "../connection/context.ts";
import { withNatsUrl } from "../connection/open-tunnel.ts";
import type { Session } from "../session.ts";

/** Reads when the context's credentials and its servers' certificates expire. Needs no login. */
export function readContextExpiries({ globals, interrupted }: Session): Promise<Expiry[]> {
  const context = findContext(globals);
  return withNatsUrl(context.url, (url) => readExpiries({ ...context, url }, interrupted)).catch(
    () => [],
  );
}
