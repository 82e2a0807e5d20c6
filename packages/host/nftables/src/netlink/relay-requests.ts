/** Sends dumps and batches through a small pool of relays. */
import { constants } from "node:os";
import { getSystemErrorMap } from "node:util";
import { type Deferred, deferred } from "@ringwall/basics";
import { setReferenced } from "../driver/nftables-session.ts";
import { type Relay, startRelay } from "./relay.ts";
import {
  ACKNOWLEDGED_REQUEST,
  attributesOf,
  encodeDump,
  encodeMessage,
  HEADER_BYTES,
  MESSAGE,
  typeOf,
} from "./relay-messages.ts";

const LISTING_TIMEOUT_MS = 120_000;
const BATCH_TIMEOUT_MS = 10_000;
/** Starting a relay costs more than most requests, so a few stay for the next check or update. */
const MAX_IDLE_RELAYS = 4;
const IDLE_MS = 90_000;
const GENERATION_ID = 1;

/** Asks the kernel for all objects of a kind. Empty if their table or set is missing. Calls run in their order. */
export type Dump = (type: number, family: number, names: readonly string[]) => Promise<Buffer[]>;

/** The kernel's answer to a request. `code` is a negative errno if the request failed. */
interface Answer {
  readonly code: number;
  readonly messages: Buffer[];
}

type Send = (request: Buffer) => Promise<Answer>;

/** A relay that answers requests in their order. */
interface RequestRelay extends Relay {
  readonly send: Send;
}

/** By nft command, the relays that await another request, each with the timer that ends it. */
const idleRelays = new Map<string, Map<RequestRelay, NodeJS.Timeout>>();

/** Runs `work` with sole use of a netlink socket. Returns undefined if this host cannot open one. */
export function withDumps<Result>(
  nft: readonly string[],
  work: (dump: Dump) => Promise<Result>,
): Promise<{ readonly result: Result } | undefined> {
  return withRelay(nft, LISTING_TIMEOUT_MS, (send) =>
    work(async (type, family, names) => {
      const { code, messages } = await send(encodeDump(type, family, names));
      if (code >= 0) return messages;
      if (code === -constants.errno.ENOENT) return [];
      throw kernelError(code);
    }),
  );
}

function kernelError(code: number): Error {
  return new Error(getSystemErrorMap().get(code)?.[1] ?? `netlink error ${-code}`);
}

async function withRelay<Result>(
  nft: readonly string[],
  timeoutMs: number,
  work: (send: Send) => Promise<Result>,
): Promise<{ readonly result: Result } | undefined> {
  const key = JSON.stringify(nft);
  // The relay that was used last, so that those of a burst become idle and end.
  const reused = [...(idleRelays.get(key)?.keys() ?? [])].at(-1);
  const relay = reused ?? startRequestRelay(nft);
  if (relay === undefined) return undefined;
  removeIdle(key, relay);
  const { child } = relay;
  setReferenced(child, true);
  let isTimedOut = false;
  const timer = setTimeout(() => {
    isTimedOut = true;
    child.kill("SIGKILL");
  }, timeoutMs);
  try {
    if (!(await relay.isSupported)) return undefined;
    const result = await work(relay.send);
    keepIdle(key, relay);
    return { result };
  } catch (thrown) {
    const hasDied = !isTimedOut && (child.exitCode ?? child.signalCode) !== null;
    child.kill("SIGKILL");
    // A relay may have died while it was idle.
    if (reused && hasDied) return withRelay(nft, timeoutMs, work);
    throw thrown;
  } finally {
    clearTimeout(timer);
  }
}

function keepIdle(key: string, relay: RequestRelay): void {
  const idle = idleRelays.get(key) ?? new Map<RequestRelay, NodeJS.Timeout>();
  const end = () => {
    removeIdle(key, relay);
    relay.child.kill("SIGKILL");
  };
  setReferenced(relay.child, false);
  if (idle.size >= MAX_IDLE_RELAYS) end();
  else idleRelays.set(key, idle.set(relay, setTimeout(end, IDLE_MS).unref()));
}

function removeIdle(key: string, relay: RequestRelay): void {
  const idle = idleRelays.get(key);
  clearTimeout(idle?.get(relay));
  idle?.delete(relay);
  if (idle?.size === 0) idleRelays.delete(key);
}

function startRequestRelay(nft: readonly string[]): RequestRelay | undefined {
  const unanswered: Deferred<Answer>[] = [];
  let messages: Buffer[] = [];
  let ended: Error | undefined;
  const relay = startRelay(nft, "requests", (message) => {
    if (typeOf(message) !== MESSAGE.done && typeOf(message) !== MESSAGE.error) {
      if (unanswered.length > 0) messages.push(message);
      return;
    }
    unanswered.shift()?.resolve({ code: message.readInt32LE(HEADER_BYTES), messages });
    messages = [];
  });
  if (relay === undefined) return undefined;
  relay.child.once("close", (code, signal) => {
    ended = new Error(`perl ended with ${signal ?? code}`);
    for (const request of unanswered) request.reject(ended);
  });
  const send: Send = (bytes) => {
    if (ended !== undefined) return Promise.reject(ended);
    const request = deferred<Answer>();
    unanswered.push(request);
    // Requests that are made together share one write.
    const { stdin } = relay.child;
    stdin.cork();
    stdin.write(bytes);
    queueMicrotask(() => stdin.uncork());
    return request.promise;
  };
  return { ...relay, send };
}
