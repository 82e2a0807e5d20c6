import { getSystemErrorMap } from "node:util";
import { AgentError, messageOf } from "@ringwall/basics";

const NEEDS_PRIVILEGE =
  "run the agent with CAP_NET_ADMIN (as root or from its systemd unit), or use --backend file";

/** A system call or a netlink request has failed, or the kernel's answer cannot be read. */
export class KernelError extends AgentError {
  /** The name of the errno, such as `ENOENT`. It is `EBADMSG` for a malformed answer. */
  readonly errno: string;

  constructor(errno: string, reason: string) {
    const isPermissionDenied = errno === "EPERM" || errno === "EACCES";
    const message = isPermissionDenied ? `${reason}: ${NEEDS_PRIVILEGE}` : reason;
    super("backend-unavailable", message, { isPermissionDenied });
    this.errno = errno;
  }

  /** `subject` is what has failed, such as `the netlink request`. The errno may have either sign. */
  static of(subject: string, errno: number): KernelError {
    const number = Math.abs(errno);
    const [name, text] = getSystemErrorMap().get(-number) ?? [`E${number}`, `error ${number}`];
    return new KernelError(name, `${subject} failed: ${text}`);
  }

  /** Wraps what a read, a write or a decoder has thrown. */
  static wrap(thrown: unknown): AgentError {
    if (thrown instanceof AgentError) return thrown;
    const errno = thrown instanceof Error && "errno" in thrown ? thrown.errno : undefined;
    return typeof errno === "number"
      ? KernelError.of("the netlink socket", errno)
      : new KernelError(
          "EBADMSG",
          `the kernel's netlink message is malformed: ${messageOf(thrown)}`,
        );
  }
}

/** True if `thrown` is a `KernelError` with this errno. */
export function hasErrno(thrown: unknown, errno: string): boolean {
  return thrown instanceof KernelError && thrown.errno === errno;
}
