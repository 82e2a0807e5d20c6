/**
 * All of Ringwall's calls into C. They create and configure sockets, which Node then reads, writes and
 * closes like files. No call blocks or keeps a pointer, and each buffer is passed with its own length.
 */
import { closeSync, openSync } from "node:fs";
import { constants, endianness } from "node:os";
import { isMainThread } from "node:worker_threads";
import { AgentError, messageOf } from "@ringwall/basics";
import { KernelError } from "./kernel-error.ts";
import { loadKoffi } from "./load-koffi.ts";
import type { Netns } from "./netns.ts";

// From <sys/socket.h> and <sched.h>. They are the same on x64 and arm64.
const SOCK_NONBLOCK = 0x800;
const SOCK_CLOEXEC = 0x8_0000;
const CLONE_NEWNET = 0x4000_0000;

type Call<Args extends unknown[]> = (...args: Args) => number;
type Poll = ReturnType<ReturnType<typeof loadKoffi>["node"]["poll"]>;

interface Libc {
  readonly koffi: ReturnType<typeof loadKoffi>;
  readonly socket: Call<[domain: number, type: number, protocol: number]>;
  readonly setsockopt: Call<
    [fd: number, level: number, name: number, value: Buffer, bytes: number]
  >;
  readonly bind: Call<[fd: number, address: Buffer, bytes: number]>;
  readonly connect: Call<[fd: number, address: Buffer, bytes: number]>;
  readonly setns: Call<[fd: number, type: number]>;
}

let loaded: Libc | undefined;

/** Loads on first use, so that a program which opens no socket runs on any platform. */
function libc(): Libc {
  if (loaded !== undefined) return loaded;
  try {
    if (process.platform !== "linux" || endianness() !== "LE")
      throw new Error("it needs Linux on a little-endian processor");
    const koffi = loadKoffi();
    const library = koffi.load(null);
    loaded = {
      koffi,
      socket: library.func("int socket(int, int, int)"),
      setsockopt: library.func("int setsockopt(int, int, int, const void *, uint32_t)"),
      bind: library.func("int bind(int, const void *, uint32_t)"),
      connect: library.func("int connect(int, const void *, uint32_t)"),
      setns: library.func("int setns(int, int)"),
    };
    return loaded;
  } catch (cause) {
    const reason = messageOf(cause).split("\n")[0];
    throw new AgentError(
      "backend-unavailable",
      `the module for sockets cannot be loaded: ${reason}`,
      { cause },
    );
  }
}

function check(subject: string, result: number): number {
  if (result < 0) throw KernelError.of(subject, libc().koffi.errno());
  return result;
}

/** Opens a socket that never blocks, and that child processes do not inherit. */
export function openSocket(netns: Netns, domain: number, type: number, protocol: number): number {
  const { socket, setns } = libc();
  const open = (): number =>
    check("opening a socket", socket(domain, type | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol));
  if (netns === undefined) return open();
  // A socket stays in its namespace. Only this thread visits it, and runs nothing else meanwhile.
  const other = openSync(netns, "r");
  const own = openSync("/proc/thread-self/ns/net", "r");
  try {
    check(`entering ${netns}`, setns(other, CLONE_NEWNET));
    try {
      return open();
    } finally {
      check(`leaving ${netns}`, setns(own, CLONE_NEWNET));
    }
  } finally {
    closeSync(other);
    closeSync(own);
  }
}

/** Sets an option whose value is an `int`. */
export function setOption(fd: number, level: number, name: number, value: number): void {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32LE(value);
  check("setting a socket option", libc().setsockopt(fd, level, name, bytes, bytes.length));
}

export function bind(fd: number, address: Buffer): void {
  check("binding a socket", libc().bind(fd, address, address.length));
}

/** Sends a SYN, and does not wait for the answer. */
export function startConnecting(fd: number, address: Buffer): void {
  const { connect, koffi } = libc();
  if (connect(fd, address, address.length) === 0) return;
  const errno = koffi.errno();
  if (errno !== constants.errno.EINPROGRESS) throw KernelError.of("connecting", errno);
}

/**
 * Calls `ready` while the socket has data or an error, without keeping the process alive. Returns a
 * function that stops this, which must be called before the socket is closed.
 */
export function watchReadable(fd: number, ready: () => void): () => void {
  // koffi aborts the whole process if a worker thread ends during the callback.
  if (!isMainThread) throw new AgentError("backend-unavailable", "a worker cannot watch a socket");
  let isStopped = false;
  // koffi runs no promise jobs after its callback, and cannot handle an exception from it.
  const wake = (): void => void setImmediate(run);
  const run = (): void => {
    if (isStopped) return;
    // libuv stops polling a socket that has an error, such as ENOBUFS.
    poll.start({ readable: true }, wake);
    ready();
  };
  const poll: Poll = libc().koffi.node.poll(fd, { readable: true }, wake);
  poll.unref();
  return () => {
    isStopped = true;
    poll.close();
  };
}
