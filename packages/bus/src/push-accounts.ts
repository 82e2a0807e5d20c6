import { accountsOf, accountToken, type ConnectionFlags, type Root } from "@ringwall/keys";
import { BusError } from "./errors.ts";
import { connectAsSystem } from "./system-login.ts";

const UPDATE = "$SYS.REQ.CLAIMS.UPDATE";
const REQUEST_TIMEOUT_MS = 5000;
/**
 * Maximum clock skew against the server. Revocation compares the issue times of credentials, so it
 * depends on an accurate clock.
 */
const SKEW_MS = 60_000;

/** The server's response to an account update. */
interface UpdateResponse {
  readonly error?: { readonly description?: string };
}

/**
 * Uploads the account JWTs derived from the root keys to running servers, and returns their number.
 * Users who were removed from a role or account are disconnected at once; the other users of a
 * changed role log in again. Throws BusError, including when `nowMs` is more than a minute off the
 * server's time.
 */
export async function pushAccounts(
  url: string,
  root: Root,
  nowMs: number,
  flags: ConnectionFlags = {},
): Promise<number> {
  const { system, operator } = root;
  const bus = await connectAsSystem(url, root, nowMs, flags);
  try {
    const ping = await bus.nc.request("$SYS.REQ.SERVER.PING", undefined, {
      timeout: REQUEST_TIMEOUT_MS,
    });
    const aheadMs = nowMs - Date.parse(ping.json<{ server: { time: string } }>().server.time);
    if (Math.abs(aheadMs) > SKEW_MS) {
      const off = `${Math.round(Math.abs(aheadMs) / 1000)} s ${aheadMs < 0 ? "behind" : "ahead of"}`;
      const how = "correct the wrong clock (NTP) and try again";
      throw new BusError("denied", `this machine's clock is ${off} the server's; ${how}`);
    }
    const accounts = accountsOf(root);
    for (const account of accounts) {
      const token = accountToken(operator, account, system.key.publicKey, nowMs);
      const answer = await bus.nc.request(UPDATE, token, { timeout: REQUEST_TIMEOUT_MS });
      const { error } = answer.json<UpdateResponse>();
      if (error !== undefined) {
        const errorText = error.description ?? "no reason given";
        throw new BusError("denied", `the server refuses account ${account.name}: ${errorText}`);
      }
    }
    return accounts.length;
  } finally {
    await bus.close();
  }
}
