import type { Bus } from "./connect.ts";
import { field, monitorPage } from "./monitor-page.ts";

/** Share of the store from which operators are warned. */
export const STORE_WARN_SHARE = 0.8;

/** How much of a limit of the store is used. */
export interface StoreUse {
  /** What is limited, for example `the server's store`. */
  readonly what: string;
  readonly usedBytes: number;
  readonly limitBytes: number;
  readonly share: number;
}

/**
 * The limit of the store that is nearest: the account's, a stream's own, or the server's, which only
 * its monitoring pages tell. Undefined if none can be seen.
 */
export async function storeUse(
  bus: Bus,
  monitorUrl: string | undefined,
): Promise<StoreUse | undefined> {
  const { limits, storage } = await bus.jsm.getAccountInfo();
  const uses = [useOf("the account's store", storage, limits.max_storage)];
  if (monitorUrl !== undefined && monitorUrl !== "") {
    // A server that does not answer is told of elsewhere.
    const page = await monitorPage(monitorUrl, "/jsz").catch(() => undefined);
    const limit = field(field(page, "config"), "max_storage");
    uses.push(useOf("the server's store", field(page, "storage"), limit));
  }
  for await (const { config, state } of bus.jsm.streams.list()) {
    if (config.name.startsWith(`${bus.names.prefix}-`) && config.discard === "new") {
      uses.push(useOf(config.name, state.bytes, config.max_bytes));
    }
  }
  return uses.filter((use) => use !== undefined).sort((a, b) => b.share - a.share)[0];
}

function useOf(what: string, used: unknown, limit: unknown): StoreUse | undefined {
  return typeof used === "number" && typeof limit === "number" && limit > 0
    ? { what, usedBytes: used, limitBytes: limit, share: used / limit }
    : undefined;
}
