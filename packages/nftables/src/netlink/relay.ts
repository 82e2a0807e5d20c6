import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { endianness } from "node:os";
import { align, HEADER_BYTES } from "./messages.ts";

/**
 * Node cannot open a netlink socket, so this Perl program copies bytes between one and its standard
 * streams: docs/adr/0021-tables-are-read-over-netlink.md. It needs no module. It writes an empty
 * message once the socket is open, and exits with the errno of a failed call.
 *
 * A batch waits until its end has arrived, and goes out in one send. The kernel would abort a part
 * of one, and still acknowledge its commands.
 *
 * A relay for packets outlives a SIGTERM to the whole service, because the kernel drops the packets
 * of a queue whose socket closes. It also ignores overflows: the kernel lets those packets pass.
 */
const RELAY = String.raw`
  my ($AF_NETLINK, $SOCK_RAW, $NETFILTER, $SOL_SOCKET, $SO_RCVBUF, $SO_RCVBUFFORCE) = (16, 3, 12, 1, 8, 33);
  my ($SOL_NETLINK, $NO_ENOBUFS, $DONTWAIT, $EINTR, $EAGAIN) = (270, 5, 64, 4, 11);
  my ($BATCH_BEGIN, $BATCH_END) = (16, 17);
  my $groups = $ARGV[0] eq "monitor" ? 64 : 0;
  my ($on_silence, $on_exit) = map { pack "H*", $_ } @ARGV[1, 2];
  socket(my $kernel, $AF_NETLINK, $SOCK_RAW, $NETFILTER) or die "$!\n";
  setsockopt($kernel, $SOL_SOCKET, $_, 1 << ($on_exit ? 22 : 24)) for $SO_RCVBUF, $SO_RCVBUFFORCE;
  bind($kernel, pack("SSLL", $AF_NETLINK, 0, 0, $groups)) or die "$!\n";
  if ($on_exit) {
    setsockopt($kernel, $SOL_NETLINK, $NO_ENOBUFS, 1);
    $SIG{$_} = "IGNORE" for qw(TERM INT HUP PIPE);
    $SIG{ALRM} = sub { send($kernel, $on_silence, 0); alarm 1 };
  }
  END { send($kernel, $on_exit, 0) if $on_exit }
  binmode $_ for *STDIN, *STDOUT, $kernel;
  $| = 1;
  print pack("LSSLL", 16, 1, 0, 0, 0);
  my ($inputs, $requests, $bytes) = ("", "", "");
  vec($inputs, $_, 1) = 1 for 0, fileno $kernel;
  while (1) {
    my $count = select(my $ready = $inputs, undef, undef, undef);
    if ($count < 0) { $! == $EINTR ? next : die "$!\n" }
    if (vec($ready, 0, 1)) {
      sysread(STDIN, $requests, 1 << 16, length $requests) or exit;
      alarm 2 if $on_silence;
      my ($at, $whole, $in_batch) = (0, 0, 0);
      while ($at + 16 <= length $requests) {
        my ($length, $type) = unpack("LS", substr($requests, $at, 6));
        last if !$length or ($at += $length) > length $requests;
        $in_batch = $type == $BATCH_BEGIN || $in_batch && $type != $BATCH_END;
        $whole = $at unless $in_batch;
      }
      send($kernel, substr($requests, 0, $whole, ""), 0) or die "$!\n" if $whole;
    }
    next unless vec($ready, fileno $kernel, 1);
    my $replies = "";
    while (length $replies < 8000) {
      defined recv($kernel, $bytes, 1 << 17, $DONTWAIT) or $! == $EAGAIN ? last : die "$!\n";
      $replies .= $bytes . "\0" x (-length($bytes) % 4);
    }
    print $replies or exit;
  }`;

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
 * Starts a relay with the launcher that `nft` has, such as `ip netns exec NAME`. Returns undefined
 * if `nft` may be a wrapper, because a wrapper can act on another network namespace.
 */
export function startRelay(
  nft: readonly string[],
  purpose: "requests" | "monitor" | PacketFallbacks,
  receive: (message: Buffer) => void,
): Relay | undefined {
  if (!SYSTEM_NFT.test(nft.at(-1) ?? "") || endianness() !== "LE") return undefined;
  const mode =
    typeof purpose === "string"
      ? [purpose]
      : ["packets", purpose.onSilence.toString("hex"), purpose.onExit.toString("hex")];
  const [binary = "perl", ...args] = [...nft.slice(0, -1), "perl", "-e", RELAY, ...mode];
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
