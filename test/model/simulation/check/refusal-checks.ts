import { fromBinary } from "@bufbuild/protobuf";
import { AckStatus, type Down, DownSchema, UpSchema } from "@ringwall/wire";
import type { Host } from "../host/host.ts";
import { hex, short } from "./hex.ts";
import { Violation } from "./violation.ts";

/** Tracks one body that one workload's host refused. */
interface Refusal {
  /**
   * Gateway incarnations that know of the refusal, each with the first session that must respect
   * it.
   */
  readonly knownBy: Map<string, bigint>;
  /** Number of times that a gateway pushed the body despite knowing of the refusal. */
  sent: number;
  /** Allowed pushes: one, plus one for each session opened by a Hello that predates the refusal. */
  allowed: number;
}

/** Checks invariant I7: gateways that know a body was refused resend it at most once. */
export class RefusalChecks {
  readonly #refusals = new Map<string, Refusal>();
  /** Each workload's latest Hello, and the gateway incarnations that received it. */
  readonly #hellos = new Map<string, { readonly nonce: bigint; readonly takers: Set<string> }>();
  /** Latest session id, keyed by gateway incarnation and workload. */
  readonly #sessions = new Map<string, bigint>();

  /**
   * Records an agent's message as a gateway receives it. `host` supplies the agent's current
   * refusals. A Hello that the gateway only overhears ends its session, so pushes in that session
   * do not reach the host and are not counted.
   */
  heard(gateway: string, host: Host, payload: Uint8Array, isOverheard: boolean): void {
    const { workload } = host;
    const { body } = fromBinary(UpSchema, payload);
    if (body.case === "hello") {
      const told = body.value.refusedDigests.map(hex);
      this.#handed(gateway, workload, body.value.nonce);
      const ended = isOverheard ? this.#sessions.get(`${gateway} ${workload}`) : undefined;
      for (const digest of told) this.#know(gateway, workload, digest, (ended ?? -1n) + 1n);
      for (const digest of host.refused.filter((each) => !told.includes(each))) {
        // This Hello is stale (queued in a frozen gateway, or duplicated), so the gateway cannot
        // learn of the refusal from it.
        this.#refusal(workload, digest).allowed += 1;
      }
    } else if (body.case === "ack" && body.value.status === AckStatus.REFUSED) {
      const digest = hex(body.value.digest);
      this.#know(gateway, workload, digest, 0n);
      // A duplicated Hello opens two sessions, and each learns of the refusal from its own push.
      const refusal = this.#refusal(workload, digest);
      const sessions = this.#hellos.get(workload)?.takers.size ?? 1;
      refusal.allowed = Math.max(refusal.allowed, sessions);
    } else if (body.case === "ack" && body.value.status === AckStatus.OUT_OF_STEP) {
      // The push was corrupted or the host could not validate it, so it does not count as sent.
      const refusal = this.#refusals.get(`${workload} ${hex(body.value.digest)}`);
      if (refusal !== undefined) refusal.sent = Math.max(0, refusal.sent - 1);
    }
  }

  /** Checks a gateway's message to an agent and returns it decoded. */
  pushed(gateway: string, payload: Uint8Array): Down {
    const down = fromBinary(DownSchema, payload);
    const { body } = down;
    this.#sessions.set(`${gateway} ${down.workloadId}`, down.session);
    if (body.case !== "snapshot" && body.case !== "delta" && body.case !== "chunk") return down;
    const digest = hex(down.digest);
    const refusal = this.#refusals.get(`${down.workloadId} ${digest}`);
    const since = refusal?.knownBy.get(gateway);
    if (refusal === undefined || since === undefined || down.session < since) return down;
    const words = `${gateway} sends ${short(digest)} to ${down.workloadId}, which refused it`;
    // A session opened by a Hello that predates the refusal may send the body as a delta, too.
    if (body.case === "delta" && refusal.allowed === 1) {
      throw new Violation("I7", `${words}, as a delta`);
    }
    refusal.sent += 1;
    if (refusal.sent > refusal.allowed) {
      throw new Violation("I7", `${words}, for the ${refusal.sent}th time`);
    }
    return down;
  }

  /** Drops refusals that the host has forgotten, for example because it later accepted the body. */
  settle(host: Host): void {
    for (const key of this.#refusals.keys()) {
      const [workload, digest] = key.split(" ");
      const remembered = host.refused.some((each) => each === digest);
      if (workload === host.workload && !remembered) this.#refusals.delete(key);
    }
  }

  #handed(gateway: string, workload: string, nonce: bigint): void {
    let hello = this.#hellos.get(workload);
    if (hello?.nonce !== nonce) {
      hello = { nonce, takers: new Set() };
      this.#hellos.set(workload, hello);
    }
    hello.takers.add(gateway);
  }

  #know(gateway: string, workload: string, digest: string, session: bigint): void {
    const { knownBy } = this.#refusal(workload, digest);
    const known = knownBy.get(gateway);
    knownBy.set(gateway, known === undefined || session < known ? session : known);
  }

  #refusal(workload: string, digest: string): Refusal {
    const key = `${workload} ${digest}`;
    let refusal = this.#refusals.get(key);
    if (refusal === undefined) {
      refusal = { knownBy: new Map(), sent: 0, allowed: 1 };
      this.#refusals.set(key, refusal);
    }
    return refusal;
  }
}
