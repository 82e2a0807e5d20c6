import { create, toBinary } from "@bufbuild/protobuf";
import { ContentWantSchema, fromHex } from "@ringwall/wire";
import type { LogContext } from "./context.ts";

const DIGESTS_PER_MESSAGE = 1_000;

/** Asks the renderers to store these CONTENT objects again. Returns the number of messages sent. */
export function requestContent({ names, outbox }: LogContext, digests: readonly string[]): number {
  for (let at = 0; at < digests.length; at += DIGESTS_PER_MESSAGE) {
    const some = digests.slice(at, at + DIGESTS_PER_MESSAGE).map(fromHex);
    const payload = toBinary(ContentWantSchema, create(ContentWantSchema, { digests: some }));
    outbox.add({ kind: "publish", subject: names.internal("content.want"), payload });
  }
  return Math.ceil(digests.length / DIGESTS_PER_MESSAGE);
}

/** Asks the renderers for a batch from a revision of REGISTRY, even if that changes no policy. */
export function requestRegistryReport(
  { names, outbox }: LogContext,
  registryRevision: bigint,
): void {
  const payload = toBinary(ContentWantSchema, create(ContentWantSchema, { registryRevision }));
  outbox.add({ kind: "publish", subject: names.internal("content.want"), payload });
}
