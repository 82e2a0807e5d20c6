/** Checks what becomes of connections that begin while a host has no rules. */
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { inNetns, type LabHost } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { type GuardedEstate, TALKING_PORT } from "./guarded-estate.ts";

/** Talks first, as a feed does, so that conntrack takes it for the client. It prints what it receives. */
const SERVER = `
  require("net").createServer((socket) => {
    socket.on("error", () => {}).pipe(process.stdout, { end: false });
    setInterval(() => socket.write("tick"), 20);
  }).listen(${TALKING_PORT}, () => console.log("listening"));`;

const client = (name: string, address: string) => `
  const socket = require("net").connect(${TALKING_PORT}, "${address}").on("error", () => {}).resume();
  setInterval(() => socket.write("${name}\\n"), 200);`;

const QUIET_MS = 2000;
const DEADLINE_MS = 30_000;

/** Rejects unless the repair ends a denied caller's connection for good, and leaves an allowed one's open. */
export async function endsDeniedConnections(estate: GuardedEstate): Promise<string> {
  const host = estate.hosts.get("enforced");
  if (host === undefined) throw new Error("the estate has no host enforced");
  using started = new DisposableStack();
  const run = ({ netns }: LabHost, script: string): ChildProcess => {
    const [binary = "ip", ...args] = inNetns(netns, [process.execPath, "-e", script]);
    const child = spawn(binary, args, { stdio: ["ignore", "pipe", "inherit"] });
    return started.adopt(child, () => child.kill("SIGKILL"));
  };
  const heard = new Set<string>();
  const { stdout } = run(host.host, SERVER);
  if (stdout) createInterface({ input: stdout }).on("line", (line) => heard.add(line));
  const hear = (...lines: string[]) =>
    eventually(
      `${lines} heard`,
      () => lines.every((line) => heard.has(line)),
      Boolean,
      DEADLINE_MS,
    );
  const hearsOnlyFriend = () =>
    eventually(
      "only the allowed caller is heard",
      async () => {
        heard.clear();
        await sleep(QUIET_MS);
        return [...heard].join();
      },
      (callers) => callers === "friend",
      DEADLINE_MS,
    );
  await hear("listening");
  // A running agent would keep the host closed.
  await host.stopAgent("crash");
  await host.nft("flush", "ruleset");
  try {
    for (const [name, peer] of Object.entries(estate.callers))
      run(peer.host, client(name, host.address()));
    await hear("friend", "stranger");
  } finally {
    host.startAgent();
  }
  await hearsOnlyFriend();
  await host.stopAgent("crash");
  const agent = host.startAgent();
  await eventually(
    "a session",
    async () => (await agent.status())?.phase === "open",
    Boolean,
    DEADLINE_MS,
  );
  await hearsOnlyFriend();
  return "ended";
}
