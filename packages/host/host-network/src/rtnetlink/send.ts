import { type Answers, type KernelError, type Netns, withSocket } from "@ringwall/netlink";

/** The answers to this many requests fit into a socket's default buffer, although a link takes 4 KiB there. */
const BATCH_SIZE = 32;

/** Sends requests in order. One that fails does not stop the others. Rejects if the socket fails. */
export async function send<Item>(
  netns: Netns,
  requests: readonly Buffer[],
  decode: (reply: Buffer) => readonly Item[] = () => [],
): Promise<{ readonly items: Item[]; readonly errors: KernelError[] }> {
  const answers: Answers[] = [];
  if (requests.length === 0) return { items: [], errors: [] };
  return withSocket("route", netns, async (socket) => {
    for (let at = 0; at < requests.length; at += BATCH_SIZE)
      answers.push(await socket.send(requests.slice(at, at + BATCH_SIZE)));
    return {
      items: answers.flatMap(({ replies }) => replies.flatMap((reply) => decode(reply))),
      errors: answers.flatMap(({ failures }) => failures.map(({ error }) => error)),
    };
  });
}
