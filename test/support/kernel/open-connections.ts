/** Keeps connections open between a lab's machines, and tests each of their directions separately. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { inNetns } from "@ringwall/devenv";
import { ADDRESSES, type Machines, type Name } from "./guest-lab.ts";

/** One TCP connection and one UDP flow in each address family. */
export interface Link {
  readonly from: Name;
  readonly to: Name;
  /** The dialled port. Default: 80. */
  readonly port?: number;
  readonly sourcePort?: number;
  /** The dialled addresses. Default: those of `to`. */
  readonly dial?: readonly string[];
  readonly only?: "tcp" | "udp";
}

/** Every machine listens on these. */
const PORTS = [22, 80, 123, 4222];
const DEADLINE_MS = 30_000;
const POLL_INTERVAL_MS = 20;

type End = "from" | "to";

/** Each line on a connection is `KEY ROUND`. The callee echoes round 0, which opens the connection. */
const PROGRAM = `
  const net = require("net"), dgram = require("dgram"), { once } = require("events");
  const senders = new Map(), rounds = {}, sockets = [], ignore = () => {};
  const receive = (data, send) => {
    for (const [, key, round] of String(data).matchAll(/(.+) (\\d+)\\n/g)) {
      rounds[key] = Number(round);
      if (round !== "0" || !send) continue;
      senders.set(key, send);
      send(key + " 0\\n");
    }
  };
  const keep = (socket) => (sockets.push(socket), socket.on("error", ignore));
  const actions = {
    async listen(port, addresses) {
      const serve = (s) => keep(s).on("data", (data) => receive(data, (text) => s.write(text)));
      await once(net.createServer({ noDelay: true }, serve).listen(port), "listening");
      for (const address of addresses) {
        const s = dgram.createSocket(net.isIPv6(address) ? "udp6" : "udp4");
        s.on("message", (data, from) => receive(data, (text) => s.send(text, from.port, from.address, ignore)));
        await once(s.bind(port, address), "listening");
      }
    },
    async open(key, protocol, localAddress, localPort, host, port) {
      if (protocol === "tcp") {
        const s = keep(net.connect({ host, port, localAddress, localPort, noDelay: true }));
        s.on("data", (data) => receive(data));
        senders.set(key, (text) => s.write(text));
      } else {
        const s = keep(dgram.createSocket(net.isIPv6(host) ? "udp6" : "udp4"));
        s.on("message", (data) => receive(data)).bind(localPort, localAddress);
        senders.set(key, (text) => s.send(text, port, host, ignore));
      }
    },
    send: (keys, round) => keys.forEach((key) => senders.get(key)?.(key + " " + round + "\\n")),
    read: ignore,
    close: () => sockets.splice(0).forEach((s) => (s.close ? s.close() : s.resetAndDestroy())),
  };
  process.on("disconnect", () => process.exit()).on("message", async ([name, ...args]) => {
    await actions[name](...args);
    setImmediate(() => process.send(rounds));
  });
`;

/** One connection of a link. */
export interface OpenConnection extends Link {
  readonly key: string;
}

/** The test processes of all machines. Calls must not overlap. */
export class OpenConnections implements Disposable {
  readonly #children = new Map<Name, ChildProcess>();
  #round = 0;
  #count = 0;

  static async start(lab: Machines, names: readonly Name[]): Promise<OpenConnections> {
    const started = new OpenConnections();
    for (const name of names) {
      const [ip = "ip", ...args] = inNetns(lab.netns(name), [process.execPath, "-e", PROGRAM]);
      started.#children.set(
        name,
        spawn(ip, args, { stdio: ["ignore", "ignore", "inherit", "ipc"] }),
      );
      for (const port of PORTS) await started.#call(name, "listen", port, ADDRESSES[name]);
    }
    return started;
  }

  /** Opens the links' connections. Throws unless each has carried data both ways. */
  async open(...links: readonly Link[]): Promise<OpenConnection[]> {
    const opened: OpenConnection[] = [];
    for (const link of links) {
      const { from, to, port = 80, sourcePort = 0, dial = ADDRESSES[to], only } = link;
      for (const protocol of only ? [only] : ["tcp", "udp"]) {
        for (const [at, address] of dial.entries()) {
          const key = `#${this.#count++} ${from}>${to} ${protocol} ${address}:${port}`;
          await this.#call(
            from,
            "open",
            key,
            protocol,
            ADDRESSES[from][at],
            sourcePort,
            address,
            port,
          );
          opened.push({ ...link, key });
        }
      }
    }
    await this.#send(opened, "from", 0);
    const problems = await this.#awaitRound(opened, [], 0, ["from"]);
    if (problems.length > 0) throw new Error(problems.join("\n"));
    return opened;
  }

  /** Sends from each of `ends` in turn. Returns a line for each direction that did not do what was expected. */
  async unexpected(
    passing: readonly OpenConnection[],
    cut: readonly OpenConnection[] = [],
    ends: readonly End[] = ["to", "from"],
  ): Promise<string[]> {
    const round = ++this.#round;
    for (const end of ends) await this.#send([...cut, ...passing], end, round);
    return this.#awaitRound(
      passing,
      cut,
      round,
      ends.map((end) => (end === "to" ? "from" : "to")),
    );
  }

  /** Resets all connections. */
  async close(): Promise<void> {
    for (const name of this.#children.keys()) await this.#call(name, "close");
  }

  [Symbol.dispose](): void {
    for (const child of this.#children.values()) child.kill("SIGKILL");
  }

  async #send(connections: readonly OpenConnection[], end: End, round: number): Promise<void> {
    for (const name of this.#children.keys()) {
      const keys = connections.filter((each) => each[end] === name).map(({ key }) => key);
      await this.#call(name, "send", keys, round);
    }
  }

  /** A veth delivers during the send call, so data that is missing after that was dropped. */
  async #awaitRound(
    passing: readonly OpenConnection[],
    cut: readonly OpenConnection[],
    round: number,
    ends: readonly End[],
  ): Promise<string[]> {
    const deadline = performance.now() + DEADLINE_MS;
    const seen = new Map<Name, Record<string, number>>();
    const find = (connections: readonly OpenConnection[], arrived: boolean) =>
      ends.flatMap((end) =>
        connections
          .filter((each) => (seen.get(each[end])?.[each.key] === round) === arrived)
          .map((each) => `${each.key} ${arrived ? "leaked" : "lost"} towards ${each[end]}`),
      );
    for (;;) {
      for (const name of this.#children.keys()) seen.set(name, await this.#call(name, "read"));
      const lost = find(passing, false);
      if (lost.length === 0 || performance.now() > deadline) return [...lost, ...find(cut, true)];
      await pause(POLL_INTERVAL_MS);
    }
  }

  async #call(name: Name, ...message: readonly unknown[]): Promise<Record<string, number>> {
    const child = this.#children.get(name);
    if (child === undefined) throw new Error(`${name} has no test process`);
    child.send(message);
    const [rounds] = await once(child, "message");
    return rounds;
  }
}
