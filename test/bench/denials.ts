/** Times the end of one denied connection, on a host with few and with 100,000 other connections. It needs root. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { inNetns, Netlab } from "@ringwall/devenv";
import { Conntrack } from "@ringwall/nftables";
import { Machine } from "../support/kernel/machine.ts";
import { enforced } from "../support/kernel/policies.ts";
import { percentiles } from "../support/timing.ts";
import { report, reportMachine } from "./harness.ts";

const ROUNDS = 7;
const [SERVER, DENIED] = ["10.1.0.1", "10.1.0.2"];
/** The other callers have 1,000 addresses of this prefix. */
const CROWD = "10.2.0.0/16";
const PER_PROCESS = 12_500;

/** Opens connections from many addresses, and holds them. A process may have only so many files. */
const CALLERS = `
  const [first, count] = process.argv.slice(1).map(Number);
  const open = (at) => new Promise((resolve, reject) => {
    const localAddress = "10.2." + (at % 4) + "." + (1 + ((at >> 2) % 250));
    require("node:net").connect({ host: "${SERVER}", port: 7000 + first / count, localAddress }, resolve).on("error", reject);
  });
  (async () => {
    for (let at = 0; at < count; at += 100) await Promise.all(Array.from({ length: 100 }, (_, i) => open(at + i)));
    console.log("ready");
  })();`;
const ACCEPTOR = `require("node:net").createServer(() => {}).listen({ port: Number(process.argv[1]), backlog: 4096 }, () => console.log("ready"));`;

class CountingConntrack extends Conntrack {
  scans = 0;

  override scan(...args: Parameters<Conntrack["scan"]>): Promise<void> {
    this.scans += 1;
    return super.scan(...args);
  }
}

export async function bench(): Promise<void> {
  reportMachine("denials");
  await using stack = new AsyncDisposableStack();
  const lab = stack.use(await Netlab.open("dn"));
  const caller = stack.use(await Machine.add(lab, "caller", { addresses: [`${DENIED}/16`] }));
  const netns = caller.host.netns.replace(/caller$/, "server");
  const conntrack = new CountingConntrack(inNetns(netns, ["nft"]));
  const server = stack.use(
    await Machine.add(lab, "server", {
      addresses: [`${SERVER}/16`],
      ports: [{ protocol: "tcp", port: 80 }],
      backend: { conntrack },
    }),
  );
  await caller.run("ip", "route", "add", "local", CROWD, "dev", "lo");
  await server.run("ip", "route", "add", CROWD, "via", DENIED);
  const policy = (...peers: string[]) =>
    enforced([
      { id: "crowd/tcp", to: "tcp 7000-7100", from: [CROWD] },
      { id: "web/tcp", to: "tcp 80", from: ["10.1.9.9/32", ...peers] },
    ]);
  await server.enforce(policy());

  async function start(machine: Machine, program: string, ...args: number[]): Promise<void> {
    const command = [process.execPath, "-e", program, ...args.map(String)];
    const [ip = "", ...rest] = inNetns(machine.host.netns, command);
    const child = spawn(ip, rest, { stdio: ["ignore", "pipe", "inherit"] });
    stack.defer(() => void child.kill("SIGKILL"));
    await once(child.stdout, "data");
  }

  async function measure(others: number): Promise<void> {
    const [widened, acknowledged, ended]: [number[], number[], number[]] = [[], [], []];
    let wideningScans = 0;
    for (let round = 0; round <= ROUNDS; round++) {
      const [scans, wideningMs] = [conntrack.scans, performance.now()];
      await server.enforce(policy(`${DENIED}/32`));
      widened.push(performance.now() - wideningMs);
      wideningScans += conntrack.scans - scans;
      await caller.peer.hold(`${others} ${round}`, { protocol: "tcp", address: SERVER, port: 80 });
      const startMs = performance.now();
      await server.enforce(policy());
      const acknowledgedMs = performance.now();
      while ((await caller.peer.echo(`${others} ${round}`, 20)) !== "refused");
      acknowledged.push(acknowledgedMs - startMs);
      ended.push(performance.now() - acknowledgedMs);
      await server.backend.settle();
    }
    // In the first round, the agent finds out how many connections the host has.
    const median = (times: number[]) => Math.round(percentiles(times.slice(1)).p50);
    report({
      bench: "denials",
      case: `${others} other connections`,
      unit: "ms",
      widening: median(widened),
      wideningScans,
      untilAcknowledged: median(acknowledged),
      thenUntilReset: median(ended),
      longestUntilReset: Math.round(Math.max(...ended)),
    });
  }

  await measure(0);
  for (let first = 0; first < 100_000; first += PER_PROCESS) {
    await start(server, ACCEPTOR, 7000 + first / PER_PROCESS);
    await start(caller, CALLERS, first, PER_PROCESS);
  }
  await measure(100_000);
}
