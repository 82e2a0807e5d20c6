import { randomBytes } from "node:crypto";
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIpv6, parseIp } from "@ringwall/addresses";
import { readInterfaceAddresses } from "@ringwall/host-network/own-addresses";
import { COMMAND_BYTES, OFFSETS, OPERATIONS, SECRET_BYTES } from "../kernel/commands.ts";

/**
 * Sends commands to the DNS table. Each socket is connected to itself, so it accepts nothing from
 * other programs, and no other program gets a command while the table is missing.
 */
export class CommandSender {
  readonly secret = randomBytes(SECRET_BYTES);
  #ipv4: Socket | undefined;
  #ipv6: Socket | undefined;

  get hasIpv6(): boolean {
    return this.#ipv6 !== undefined;
  }

  /** Opens the sockets, or follows a change of the host's addresses. True if IPv6 has a new socket. */
  async connect(): Promise<boolean> {
    this.#ipv4 ??= await connectToItself("udp4", "127.0.0.1").catch((cause: Error) => {
      throw new Error(`the loopback interface cannot be used: ${cause.message}`, { cause });
    });
    const address = localIpv6();
    if (address === this.#ipv6?.address().address) return false;
    const former = this.#ipv6;
    // An address cannot be bound while it is tentative. The next call tries again.
    this.#ipv6 =
      address === undefined
        ? undefined
        : await connectToItself("udp6", address).catch(() => undefined);
    former?.close();
    return this.hasIpv6;
  }

  /** The kernel has executed the command when this returns, because a connected socket sends at once. */
  send(operation: keyof typeof OPERATIONS, address = "0.0.0.0", patternKey = ""): void {
    const groups = parseIp(address);
    if (groups === undefined) return;
    const isIpv4 = groups.length === 2;
    const command = Buffer.allocUnsafe(COMMAND_BYTES).fill(0);
    command.set(this.secret, OFFSETS.secret);
    command[OFFSETS.operation] = OPERATIONS[operation];
    command[OFFSETS.version] = isIpv4 ? 4 : 6;
    command.write(patternKey, OFFSETS.pattern, "hex");
    let at: number = OFFSETS.address;
    for (const group of groups) at = command.writeUInt16BE(group, at);
    (isIpv4 ? this.#ipv4 : this.#ipv6)?.send(command);
  }
}

/** Any local address is routed through loopback, which helps on a host without `::1`. */
function localIpv6(): string | undefined {
  return readInterfaceAddresses().find(({ address }) => isIpv6(address))?.address;
}

async function connectToItself(type: "udp4" | "udp6", address: string): Promise<Socket> {
  // Every send fails with EPERM, because the table drops the command.
  const socket = createSocket(type).on("error", () => undefined);
  try {
    await once(socket.bind(0, address), "listening");
    socket.connect(socket.address().port, address);
    await once(socket, "connect");
    return socket;
  } catch (thrown) {
    socket.close();
    throw thrown;
  }
}
