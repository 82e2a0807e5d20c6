import {
  type ConfigurationOptions,
  Observable,
  type ObservableMiddleware,
} from "@kubernetes/client-node";

const TIMEOUT_MS = 20_000;

/** Returns the options for a request that must not hang. The time starts after any login. */
export function withDeadline(): ConfigurationOptions {
  const deadline: ObservableMiddleware = {
    pre: (request) => {
      request.setSignal(AbortSignal.timeout(TIMEOUT_MS));
      return new Observable(Promise.resolve(request));
    },
    post: (response) => new Observable(Promise.resolve(response)),
  };
  return { middleware: [deadline], middlewareMergeStrategy: "append" };
}
