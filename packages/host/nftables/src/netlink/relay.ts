import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { endianness } from "node:os";
import { align, HEADER_BYTES } from "./relay-messages.ts";
import { RELAY_SOURCE } from "./relay-source.ts";

/**
 * relay.pl without its comment lines and indentation, because the text shows in process lists. The
 * line numbers stay the same.
 */
export const RELAY_PROGRAM: string = RELAY_SOURCE.replace(/^ *(#.*)?/gm, "");

const SYSTEM_NFT = /^((\/usr(\/local)?)?\/s?bin\/)?nft$/;

export interface Relay {
  readonly child: ChildProcessWithoutNullStreams;
  /** False if the relay cannot run on this host. Rejects if another attempt may succeed. */
  readonly isSupported: Promise<boolean>;
}

/** Messages that a relay for packets sends by itself, so that no packet waits for a dead process. */
export interface PacketFallbacks {
  /** Sent after two seconds without input. */
  readonly onSilence: Buffer;
  readonly onExit: Buffer;
}

/**
 * Starts relay.pl with the launcher that `nft` has, such as `ip netns exec NAME`. Returns undefined
 * if `nft` may be a wrapper, because a wrapper can act on another network namespace.
 */
export function startRelay(
  nft: readonly string[],
  purpose: "requests" | "monitor" | `network=${number}` | PacketFallbacks,
  receive: (message: Buffer) => void,
): Relay | undefined {
  if (!SYSTEM_NFT.test(nft.at(-1) ?? "") || endianness() !== "LE") return undefined;
  const mode =
    typeof purpose === "string"
      ? [purpose]
      : ["packets", purpose.onSilence.toString("hex"), purpose.onExit.toString("hex")];
  const [binary = "perl", ...args] = [...nft.slice(0, -1), "perl", "-e", RELAY_PROGRAM, ...mode];
  // Perl would load code that variables name, and report errors in the locale's language.
  const child = spawn(binary, args, { env: { PATH: process.env.PATH }, detached: true });
  const isSupported = new Promise<boolean>((resolve, reject) => {
    child.once("error", (error) =>
      /ENOENT|EACCES/.test(error.message) ? resolve(false) : reject(error),
    );
    child.once("close", (_, signal) =>
      signal === null ? resolve(false) : reject(new Error(`perl was killed by ${signal}`)),
    );
    // Ignore write errors: the `close` event reports a dead process.
    child.stdin.on("error", () => undefined);
    let isOpen = false;
    const take = (message: Buffer) => {
      if (isOpen) return receive(message);
      isOpen = true;
      resolve(true);
    };
    child.stdout.on("data", splitMessages(take));
  });
  return { child, isSupported };
}

/** Returns a function that takes the parts of a byte stream, and passes on each whole message. */
function splitMessages(receive: (message: Buffer) => void): (part: Buffer) => void {
  let rest: Buffer = Buffer.alloc(0);
  return (part) => {
    rest = rest.length === 0 ? part : Buffer.concat([rest, part]);
    while (rest.length >= HEADER_BYTES) {
      const length = Math.max(HEADER_BYTES, align(rest.readUInt32LE(0)));
      if (rest.length < length) return;
      receive(rest.subarray(0, length));
      rest = rest.subarray(length);
    }
  };
}
