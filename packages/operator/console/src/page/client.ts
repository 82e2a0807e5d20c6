import { signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import type {
  FromWorker,
  LinkAnswer,
  Problem,
  Queries,
  QueryName,
  ToWorker,
} from "../shared/queries.ts";

/** The current state of a subscription. */
export interface QueryState<Answer> {
  /** The latest answer. It stays available while a new one is pending. */
  readonly answer: Answer | undefined;
  readonly problem: Problem | undefined;
}

type MessageHandler = (message: FromWorker) => void;

const worker = new Worker("/worker.js", { type: "module", name: "estate" });
const open = new Map<number, MessageHandler>();
let last = 0;

worker.addEventListener("message", ({ data }: MessageEvent<FromWorker>) => {
  open.get(data.id)?.(data);
});

/**
 * Subscribes to a worker query and calls `hear` on each update. Returns an unsubscribe function.
 */
function subscribe<Name extends QueryName>(
  name: Name,
  ask: Queries[Name]["ask"],
  hear: MessageHandler,
): () => void {
  last += 1;
  const id = last;
  const tell = (message: ToWorker) => worker.postMessage(message);
  open.set(id, hear);
  tell({ do: "ask", id, name, ask });
  return () => {
    open.delete(id);
    tell({ do: "end", id });
  };
}

const INITIAL_STATE: QueryState<never> = { answer: undefined, problem: undefined };

/**
 * Subscribes to a worker query while the component is mounted. When the query changes, the previous
 * answer stays until the new one arrives. If that would mislead, give the component a `key`.
 */
export function useQuery<Name extends QueryName>(
  name: Name,
  ask: Queries[Name]["ask"],
): QueryState<Queries[Name]["answer"]> {
  const [answered, setAnswered] = useState<QueryState<Queries[Name]["answer"]>>(INITIAL_STATE);
  const key = JSON.stringify(ask);
  useEffect(
    () =>
      subscribe(name, ask, (message) => {
        // The cast is safe because the worker replies with the answer type of `name`.
        setAnswered((before) =>
          "problem" in message
            ? { ...before, problem: message.problem }
            : { answer: message.answer as Queries[Name]["answer"], problem: undefined },
        );
      }),
    [name, key],
  );
  return answered;
}

/** Closes the connection for good, and drops everything that the worker has read. */
export function stopWorker(): void {
  worker.terminate();
}

/** The connection status. Undefined until the worker first reports it. */
export const link = signal<LinkAnswer | undefined>(undefined);

subscribe("link", {}, (message) => {
  if ("answer" in message) link.value = message.answer as LinkAnswer;
});
