// Replaces the sockets of @ringwall/netlink in the agent's code, so that they reach a simulated kernel.
import { constants } from "node:os";
import { type Answers, KernelError } from "../../../../packages/host/netlink/src/index.ts";
import type { Host } from "./host.ts";
import { hostOf } from "./hosts.ts";
import { answerDump, readBatch } from "./nft-messages.ts";

export * from "../../../../packages/host/netlink/src/index.ts";

/** A simulated host is known by the path of its nft. */
export function netnsOf([program = ""]: readonly string[]): string {
  return program;
}

/** Its kernel has a table, and tracks no connections. */
export class RequestSocket {
  readonly #host: Host;

  constructor(_protocol: string, netns: string | undefined) {
    this.#host = hostOf(netns ?? "the machine's own network");
  }

  async send(requests: readonly Buffer[]): Promise<Answers> {
    const errno = this.#host.kernel.commit(readBatch(requests));
    return { replies: [], failures: errno ? [{ index: 1, error: refusal(errno) }] : [] };
  }

  async dump(request: Buffer, visit: (message: Buffer) => void): Promise<boolean> {
    const { table, trouble } = this.#host.kernel;
    if (trouble === "no memory") throw refusal("ENOMEM");
    for (const message of table ? answerDump(table, request) : []) visit(message);
    return true;
  }
}

/** Each use takes one step of the agent's process, so the process can crash before or after it. */
export async function withSocket<Result>(
  protocol: string,
  netns: string | undefined,
  work: (socket: RequestSocket) => Promise<Result>,
): Promise<Result> {
  const socket = new RequestSocket(protocol, netns);
  return hostOf(netns ?? "").process.wait(() => work(socket));
}

export class ReusedSocket {
  readonly use: <Result>(work: (socket: RequestSocket) => Promise<Result>) => Promise<Result>;

  constructor(protocol: string, netns: string | undefined) {
    this.use = (work) => withSocket(protocol, netns, work);
  }

  release(): void {
    // Nothing is open between two uses.
  }
}

/** Never reports an event, so the agent must rely on its periodic drift check. */
export class EventSocket {
  async catchUp(): Promise<boolean> {
    return false;
  }

  async close(): Promise<void> {
    // Nothing is open.
  }
}

export function sendSyn(): never {
  throw new RangeError("a simulated host has no connections to probe");
}

function refusal(errno: keyof typeof constants.errno): KernelError {
  return KernelError.of("the netlink request", constants.errno[errno]);
}
