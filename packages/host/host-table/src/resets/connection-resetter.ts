import { setTimeout as sleep } from "node:timers/promises";
import { isIpv6 } from "@ringwall/addresses";
import { AgentError, andMore } from "@ringwall/basics";
import { familyOf, isJsonObject, type NftLister, runNft, TableDriver } from "@ringwall/nftables";
import { sendProbes } from "./probes.ts";
import {
  closedSet,
  type Ending,
  FIRST_PROBE_PORT,
  MAX_ENDINGS,
  RESET_KINDS,
  type ResetKind,
  removalScript,
  resetScript,
  targetScript,
  tupleText,
} from "./reset-table.ts";

/** Linux answers one probe for a socket in 500 ms (`net.ipv4.tcp_invalid_ratelimit`). */
const PROBE_INTERVAL_MS = 550;
/** Time for a near end to answer, and to take its reset. */
const ANSWER_MS = 50;
/** How often a near end is probed before its silence is a failure. */
const ROUNDS = 3;
/** A near end that stays silent for this long has probably ceased to exist. */
const GIVE_UP_MS = 15 * 60_000;

export interface ResetterOptions {
  /** Command that runs nft; default `["nft"]`. */
  readonly nft?: readonly string[] | undefined;
  /** Logs a failure when it begins. */
  readonly warn?: ((message: string) => void) | undefined;
}

/** A connection whose reset has begun. */
interface Progress {
  readonly sinceMs: number;
  isClosed: boolean;
}

/** Resets TCP connections at both ends. Calls must not overlap. */
export class ConnectionResetter {
  readonly #kind: ResetKind;
  readonly #nft: readonly string[];
  readonly #lister: NftLister;
  readonly #warn: ResetterOptions["warn"];
  /** By `keyOf`, for the connections of the last call. */
  #progress = new Map<string, Progress>();
  /** The number of open connections that the table is for. Undefined if that is not known. */
  #loaded: number | undefined;
  #failure: string | undefined;

  constructor(kind: ResetKind, { nft = ["nft"], warn }: ResetterOptions) {
    this.#kind = kind;
    this.#nft = nft;
    this.#lister = new TableDriver({ table: kind.table, nft }).lister;
    this.#warn = warn;
  }

  /** Why connections are not reset. */
  get problem(): string | undefined {
    return this.#failure;
  }

  /** Why `retry` has work. A socket that is given up is no problem, but its table must not expire. */
  get pending(): string | undefined {
    return this.#failure ?? (this.#loaded ? "some sockets have never answered" : undefined);
  }

  /** True if the near end of a connection from the last call has shown that its socket is closed. */
  isClosed(ending: Ending): boolean {
    return this.#progress.get(keyOf(ending))?.isClosed ?? false;
  }

  /**
   * Resets these connections, and leaves all others alone. One whose near end does not answer is reset at
   * its next packet. It is probed again when the list changes.
   */
  reset(endings: readonly Ending[]): Promise<void> {
    return this.#reset(endings, false);
  }

  /** Like `reset`, but probes the silent near ends once more even if the list is the same. */
  retry(endings: readonly Ending[]): Promise<void> {
    return this.#reset(endings, true);
  }

  /**
   * Tries once to reset at most `MAX_ENDINGS` connections. `isClosed` then has the result. They carry no data
   * from the call of `blocked` until `clear`. Rejects with `backend-unavailable`.
   */
  async attempt(endings: readonly Ending[], blocked: () => void): Promise<void> {
    this.#progress.clear();
    this.#loaded = undefined;
    await this.#attempt(endings, true, blocked);
  }

  /** Deletes the table, also one that an earlier process has left. */
  async clear(): Promise<void> {
    if (this.#loaded === 0) return;
    if ((await this.#lister.listTerse()) !== undefined) await this.#load(removalScript(this.#kind));
    this.#loaded = 0;
  }

  async #reset(endings: readonly Ending[], retries: boolean): Promise<void> {
    const keys = new Set(endings.map(keyOf));
    this.#progress = new Map([...this.#progress].filter(([key]) => keys.has(key)));
    const fresh = endings.filter((each) => !this.#progress.has(keyOf(each)));
    const older = endings.filter((each) => this.#progress.get(keyOf(each))?.isClosed === false);
    const open = [...fresh, ...older];
    const isSame = fresh.length === 0 && open.length === this.#loaded;
    if (isSame && (!retries || open.length === 0)) return;
    try {
      this.#loaded = undefined;
      if (open.length > 0) await this.#attempt(open.slice(0, MAX_ENDINGS), fresh.length > 0);
      const left = open.filter((each) => !this.isClosed(each));
      // The table keeps the closed ones too, so it is loaded again without them.
      if (left.length === 0) await this.#load(removalScript(this.#kind));
      else if (left.length < open.length)
        await this.#load(resetScript(this.#kind, left.slice(0, MAX_ENDINGS), "near"));
      this.#loaded = left.length;
      this.#record(describeUnanswered(left.filter((each) => this.#isAwaited(each))));
    } catch (thrown) {
      if (!(thrown instanceof AgentError)) throw thrown;
      this.#record(`open connections cannot be reset: ${thrown.message}`);
    }
  }

  async #attempt(
    endings: readonly Ending[],
    hasFresh: boolean,
    loaded?: () => void,
  ): Promise<void> {
    await this.#load(resetScript(this.#kind, endings, hasFresh ? "far" : "near"));
    loaded?.();
    if (hasFresh) {
      try {
        await this.#probe(endings);
        await sleep(PROBE_INTERVAL_MS - ANSWER_MS);
      } finally {
        await this.#load(targetScript(this.#kind, "near"));
      }
    }
    const sinceMs = performance.now();
    for (const key of endings.map(keyOf)) {
      if (!this.#progress.has(key)) this.#progress.set(key, { sinceMs, isClosed: false });
    }
    const isAwaiting = () => endings.some((each) => this.#isAwaited(each));
    const rounds = hasFresh ? ROUNDS : 1;
    for (let round = 0; round < rounds && isAwaiting(); round += 1) {
      if (round > 0) await sleep(PROBE_INTERVAL_MS);
      // The answer to the first probe earns the reset. That to the second shows that it has worked.
      await this.#probe(endings);
      await this.#probe(endings);
      await this.#readClosed(endings);
    }
  }

  #isAwaited(ending: Ending): boolean {
    const progress = this.#progress.get(keyOf(ending));
    if (progress === undefined) return true;
    return !progress.isClosed && performance.now() - progress.sinceMs < GIVE_UP_MS;
  }

  async #probe(endings: readonly Ending[]): Promise<void> {
    const { priority } = this.#kind;
    const probes = endings.flatMap((ending, at) => {
      const ipVersion = isIpv6(ending.near.source) ? (6 as const) : (4 as const);
      return this.#isAwaited(ending) ? { ipVersion, port: FIRST_PROBE_PORT + at, priority } : [];
    });
    await sendProbes(this.#nft, probes);
    await sleep(ANSWER_MS);
  }

  async #readClosed(endings: readonly Ending[]): Promise<void> {
    const closed = new Set<string>();
    for (const family of new Set(endings.map(({ near }) => familyOf(near.source)))) {
      for (const element of await this.#lister.listElements(closedSet(family)))
        if (isJsonObject(element) && Array.isArray(element.concat))
          closed.add(element.concat.join(" . "));
    }
    for (const ending of endings) {
      const progress = this.#progress.get(keyOf(ending));
      if (progress && closed.has(tupleText(ending.near))) progress.isClosed = true;
    }
  }

  #record(failure: string | undefined): void {
    if (failure !== undefined && failure !== this.#failure) this.#warn?.(failure);
    this.#failure = failure;
  }

  async #load(script: string): Promise<void> {
    const { ok, errorText } = await runNft(this.#nft, ["-f", "-"], script);
    if (ok) return;
    const [first, rule = ""] = errorText.split("\n");
    throw new AgentError("backend-unavailable", `nft failed: ${first} ${rule.slice(0, 200)}`);
  }
}

/** Deletes the tables of all resetters, which an agent leaves if it stops during a reset. */
export async function removeResetTables(nft: readonly string[] = ["nft"]): Promise<void> {
  const script = Object.values(RESET_KINDS).map(removalScript).join("");
  const { ok, errorText } = await runNft(nft, ["-f", "-"], script);
  if (!ok) throw new AgentError("backend-unavailable", errorText);
}

function keyOf({ near, far }: Ending): string {
  return `${tupleText(near)} ${tupleText(far)}`;
}

function describeUnanswered([first, ...others]: readonly Ending[]): string | undefined {
  if (first === undefined) return undefined;
  const { source, sourcePort } = first.near;
  const sockets = [`${source} port ${sourcePort}`, ...andMore(others.length)].join(" ");
  return `no answer from the socket at ${sockets}; each is reset when it next sends`;
}
