import { attempt, type Context, EffectFailed, request, type Task } from "@ringwall/actor";
import type { Names } from "@ringwall/streams";

const PROBE_TIMEOUT_MS = 1000;
const EMPTY_PAYLOAD = new Uint8Array();

/** The service whose instances probe each other. */
interface ProbedService {
  readonly names: Names;
  readonly service: string;
}

/** Answers the liveness probes for an instance. */
export function answerProbes(context: Context, of: ProbedService, instance: string): void {
  context.listen(subjectOf(of, instance), ({ replyTo }) => {
    if (replyTo !== undefined)
      context.out.add({ kind: "reply", to: replyTo, payload: EMPTY_PAYLOAD });
  });
}

/** Probes an instance. Returns true if NATS says that it has no connection. */
export function* isDisconnected(of: ProbedService, instance: string): Task<boolean> {
  const answer = yield* attempt(request(subjectOf(of, instance), EMPTY_PAYLOAD, PROBE_TIMEOUT_MS));
  return answer instanceof EffectFailed && answer.code === "no-responders";
}

function subjectOf({ names, service }: ProbedService, instance: string): string {
  return `${names.internal(`instance.${service}`)}.${instance}`;
}
