import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import type { Server } from "node:net";
import { join } from "node:path";
import { findProgram } from "@ringwall/installation";
import { inNetns, type Netlab } from "./netlab.ts";
import { relay } from "./relay.ts";

const V4 = "10.255.255.254";
const V6 = "fd00:ffff::1";
const PORT = 4222;

/** The addresses of the lab's switch, which every host can reach. */
export const SWITCH_ADDRESSES: readonly string[] = [V4, V6];

/** NATS URLs for lab hosts. They point to the relay, which is the hosts' only path to NATS. */
export const BUS_URLS = { v4: `nats://${V4}:${PORT}`, v6: `nats://[${V6}]:${PORT}` } as const;

/** Relays connections from the lab's switch namespace to nats-server on the machine's loopback. */
export class BusRelay implements Disposable {
  readonly #outer: Server;
  readonly #inner: ChildProcess;

  private constructor(outer: Server, inner: ChildProcess) {
    this.#outer = outer;
    this.#inner = inner;
  }

  /** Starts the relay. Its Unix socket is created in `directory`, which the caller must remove. */
  static async open(lab: Netlab, directory: string, natsPort: number): Promise<BusRelay> {
    const path = join(directory, "bus.sock");
    const outer = await relay({ path }, { host: "127.0.0.1", port: natsPort });
    await lab.addSwitchAddress(`${V4}/32`);
    await lab.addSwitchAddress(`${V6}/128`);
    const [command = "ip", ...args] = inNetns(lab.switchNetns, [
      process.execPath,
      findProgram("lab-relay"),
      path,
      `${PORT}`,
    ]);
    const inner = spawn(command, args, { stdio: ["pipe", "pipe", "ignore"], detached: true });
    await once(inner.stdout, "data");
    return new BusRelay(outer, inner);
  }

  [Symbol.dispose](): void {
    this.#inner.stdin?.end();
    this.#outer.close();
  }
}
