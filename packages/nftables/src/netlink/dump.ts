import { constants } from "node:os";
import { getSystemErrorMap } from "node:util";
import { encodeDump, HEADER_BYTES, MESSAGE, typeOf } from "./messages.ts";
import { startRelay } from "./relay.ts";

const TIMEOUT_MS = 120_000;

/** Asks the kernel for all objects of a kind. Empty if their table or set is missing. Calls must not overlap. */
export type Dump = (type: number, family: number, names: readonly string[]) => Promise<Buffer[]>;

/** Runs `work` on a netlink socket of its own. Returns undefined if this host cannot open one. */
export async function withDumps<Result>(
  nft: readonly string[],
  work: (dump: Dump) => Promise<Result>,
): Promise<{ readonly result: Result } | undefined> {
  let receive: ((message: Buffer) => void) | undefined;
  const relay = startRelay(nft, "list", (message) => receive?.(message));
  if (relay === undefined) return undefined;
  const { child } = relay;
  const dump: Dump = (type, family, names) =>
    new Promise((resolve, reject) => {
      const messages: Buffer[] = [];
      receive = (message) => {
        if (typeOf(message) !== MESSAGE.done && typeOf(message) !== MESSAGE.error) {
          messages.push(message);
          return;
        }
        const code = message.readInt32LE(HEADER_BYTES);
        if (code >= 0) resolve(messages);
        else if (code === -constants.errno.ENOENT) resolve([]);
        else reject(new Error(getSystemErrorMap().get(code)?.[1] ?? `netlink error ${-code}`));
      };
      child.stdin.write(encodeDump(type, family, names));
    });
  const ended = new Promise<Error>((resolve) => {
    child.once("close", (code, signal) => resolve(new Error(`perl ended with ${signal ?? code}`)));
  });
  const timer = setTimeout(() => child.kill("SIGKILL"), TIMEOUT_MS);
  try {
    if (!(await relay.isSupported)) return undefined;
    const failed = ended.then((error) => Promise.reject(error));
    return { result: await Promise.race([work(dump), failed]) };
  } finally {
    clearTimeout(timer);
    child.kill("SIGKILL");
  }
}

/** True if tables are read over netlink, and false if `nft` has to list them. */
export async function canReadNetlink(nft: readonly string[]): Promise<boolean> {
  return (await withDumps(nft, () => Promise.resolve()).catch(() => undefined)) !== undefined;
}
