import { ConfigLog, readToken, type UnconfirmedCommit } from "@ringwall/streams";
import type { TokenRecord } from "@ringwall/wire";
import type { Archive } from "./archive/archive.ts";

/** What an archive has in progress, and may therefore have ended since. */
export interface PendingState {
  readonly waiting: UnconfirmedCommit | undefined;
  /** The join tokens with a limited number of uses that can still admit a host. */
  readonly tokens: readonly TokenRecord[];
}

/** Reads what an archive has in progress at the time `nowMs`. */
export async function readPendingState(archive: Archive, nowMs: number): Promise<PendingState> {
  const config = new ConfigLog("ids");
  const tokens = new Map<string, TokenRecord | undefined>();
  for (const cut of archive.summary.manifest.streams) {
    if (cut.name !== "CONFIG" && cut.name !== "TOKENS") continue;
    for await (const record of archive.records(cut)) {
      if (cut.name === "CONFIG") config.fold({ ...record, headers: {} });
      else tokens.set(record.subject, readToken(record));
    }
  }
  const isUsable = ({ revoked, expiresUnixMs, usedBy, uses }: TokenRecord) =>
    !revoked && expiresUnixMs > nowMs && usedBy.length < uses;
  const all = [...tokens.values()].filter((token) => token !== undefined);
  return { waiting: config.unconfirmed, tokens: all.filter(isUsable) };
}
