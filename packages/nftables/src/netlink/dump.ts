import { constants } from "node:os";
import { getSystemErrorMap } from "node:util";
import { type Deferred, deferred } from "@ringwall/actor";
import { setReferenced } from "../driver/nftables-session.ts";
import { encodeDump, HEADER_BYTES, MESSAGE, typeOf } from "./messages.ts";
import { type Relay, startRelay } from "./relay.ts";

const TIMEOUT_MS = 120_000;
/** Starting a relay costs more than most listings, so a few stay for the next periodic check. */
const MAX_IDLE_RELAYS = 2;
const IDLE_MS = 90_000;

/** Asks the kernel for all objects of a kind. Empty if their table or set is missing. Calls must not overlap. */
export type Dump = (type: number, family: number, names: readonly string[]) => Promise<Buffer[]>;

/** A relay that serves one listing at a time. */
interface DumpRelay extends Relay {
  readonly dump: Dump;
}

/** By nft command, the relays that await another listing, each with the timer that ends it. */
const idleRelays = new Map<string, Map<DumpRelay, NodeJS.Timeout>>();

/** Runs `work` with sole use of a netlink socket. Returns undefined if this host cannot open one. */
export async function withDumps<Result>(
  nft: readonly string[],
  work: (dump: Dump) => Promise<Result>,
): Promise<{ readonly result: Result } | undefined> {
  const key = JSON.stringify(nft);
  const [reused] = idleRelays.get(key)?.keys() ?? [];
  const relay = reused ?? startDumpRelay(nft);
  if (relay === undefined) return undefined;
  removeIdle(key, relay);
  const { child } = relay;
  let isTimedOut = false;
  const timer = setTimeout(() => {
    isTimedOut = true;
    child.kill("SIGKILL");
  }, TIMEOUT_MS);
  try {
    if (!(await relay.isSupported)) return undefined;
    const result = await work(relay.dump);
    keepIdle(key, relay);
    return { result };
  } catch (thrown) {
    const hasDied = !isTimedOut && (child.exitCode ?? child.signalCode) !== null;
    child.kill("SIGKILL");
    // A relay may have died while it was idle.
    if (reused && hasDied) return withDumps(nft, work);
    throw thrown;
  } finally {
    clearTimeout(timer);
  }
}

function keepIdle(key: string, relay: DumpRelay): void {
  const idle = idleRelays.get(key) ?? new Map<DumpRelay, NodeJS.Timeout>();
  const end = () => {
    removeIdle(key, relay);
    relay.child.kill("SIGKILL");
  };
  // During a listing, its timeout keeps this process alive.
  setReferenced(relay.child, false);
  if (idle.size >= MAX_IDLE_RELAYS) end();
  else idleRelays.set(key, idle.set(relay, setTimeout(end, IDLE_MS).unref()));
}

function removeIdle(key: string, relay: DumpRelay): void {
  const idle = idleRelays.get(key);
  clearTimeout(idle?.get(relay));
  idle?.delete(relay);
  if (idle?.size === 0) idleRelays.delete(key);
}

function startDumpRelay(nft: readonly string[]): DumpRelay | undefined {
  let request: (Deferred<Buffer[]> & { readonly messages: Buffer[] }) | undefined;
  let ended: Error | undefined;
  const relay = startRelay(nft, "list", (message) => {
    if (typeOf(message) !== MESSAGE.done && typeOf(message) !== MESSAGE.error) {
      request?.messages.push(message);
      return;
    }
    const code = message.readInt32LE(HEADER_BYTES);
    if (code >= 0) request?.resolve(request.messages);
    else if (code === -constants.errno.ENOENT) request?.resolve([]);
    else request?.reject(new Error(getSystemErrorMap().get(code)?.[1] ?? `netlink error ${-code}`));
    request = undefined;
  });
  if (relay === undefined) return undefined;
  relay.child.once("close", (code, signal) => {
    ended = new Error(`perl ended with ${signal ?? code}`);
    request?.reject(ended);
  });
  const dump: Dump = (type, family, names) => {
    if (ended !== undefined) return Promise.reject(ended);
    request = { ...deferred<Buffer[]>(), messages: [] };
    relay.child.stdin.write(encodeDump(type, family, names));
    return request.promise;
  };
  return { ...relay, dump };
}

/** True if tables are read over netlink, and false if `nft` has to list them. */
export async function canReadNetlink(nft: readonly string[]): Promise<boolean> {
  return (await withDumps(nft, () => Promise.resolve()).catch(() => undefined)) !== undefined;
}
