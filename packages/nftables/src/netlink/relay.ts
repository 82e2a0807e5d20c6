import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { endianness } from "node:os";
import { align, HEADER_BYTES } from "./messages.ts";

/**
 * Node cannot open a netlink socket, so this Perl program copies bytes between one and its standard
 * streams: docs/adr/0021-tables-are-read-over-netlink.md. It needs no module. It writes an empty
 * message once the socket is open, and exits with the errno of a failed call.
 */
const RELAY = String.raw`
  my ($AF_NETLINK, $SOCK_RAW, $NETFILTER, $SOL_SOCKET, $SO_RCVBUF, $SO_RCVBUFFORCE) = (16, 3, 12, 1, 8, 33);
  my $groups = $ARGV[0] eq "monitor" ? 64 : 0;
  socket(my $kernel, $AF_NETLINK, $SOCK_RAW, $NETFILTER) or die "$!\n";
  setsockopt($kernel, $SOL_SOCKET, $_, 1 << 24) for $SO_RCVBUF, $SO_RCVBUFFORCE;
  bind($kernel, pack("SSLL", $AF_NETLINK, 0, 0, $groups)) or die "$!\n";
  binmode $_ for *STDIN, *STDOUT, $kernel;
  $| = 1;
  print pack("LSSLL", 16, 1, 0, 0, 0);
  my ($inputs, $bytes) = ("", "");
  vec($inputs, $_, 1) = 1 for 0, fileno $kernel;
  while (select(my $ready = $inputs, undef, undef, undef) > 0) {
    if (vec($ready, 0, 1)) {
      sysread(STDIN, $bytes, 4096) or exit;
      send($kernel, $bytes, 0) or die "$!\n";
    } else {
      sysread($kernel, $bytes, 1 << 17) or die "$!\n";
      print $bytes or exit;
    }
  }`;

const SYSTEM_NFT = /^((\/usr(\/local)?)?\/s?bin\/)?nft$/;

export interface Relay {
  readonly child: ChildProcessWithoutNullStreams;
  /** False if the relay cannot run on this host. Rejects if another attempt may succeed. */
  readonly isSupported: Promise<boolean>;
}

/**
 * Starts a relay with the launcher that `nft` has, such as `ip netns exec NAME`. Returns undefined
 * if `nft` may be a wrapper, because a wrapper can act on another network namespace.
 */
export function startRelay(
  nft: readonly string[],
  purpose: "list" | "monitor",
  receive: (message: Buffer) => void,
): Relay | undefined {
  if (!SYSTEM_NFT.test(nft.at(-1) ?? "") || endianness() !== "LE") return undefined;
  const [binary = "perl", ...args] = [...nft.slice(0, -1), "perl", "-e", RELAY, purpose];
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
