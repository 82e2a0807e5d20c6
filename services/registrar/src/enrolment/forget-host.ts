/** The calls to the version-keeper, which removes and restores what a host was given by its id. */
import { create } from "@bufbuild/protobuf";
import { attempt, EffectFailed, type Task } from "@ringwall/actor";
import { callService } from "@ringwall/bus";
import {
  type ApiError,
  ApiErrorSchema,
  type ForgetHostResponse,
  ForgetHostResponseSchema,
} from "@ringwall/wire";
import type { RegistrarContext } from "../context.ts";
import type { Registry } from "../registry/registry.ts";

const NO_KEEPER: ApiError = create(ApiErrorSchema, {
  code: "unavailable",
  message: "no version-keeper responded, and it must update the host's labels and mode first",
});

/** Has the documents of a workload and its containers removed. The id may be freed only if that succeeds. */
export function* forgetHost(
  { names }: RegistrarContext,
  registry: Registry,
  id: string,
  cause: { readonly machine: string } | { readonly author: string },
): Task<ForgetHostResponse> {
  const guests = [...registry.indexes.hosts.of(id)];
  const containers = guests.filter((guest) => registry.get(guest)?.record.container);
  const request = { workloads: [id, ...containers], ...cause };
  const answer = yield* attempt(callService(names, "host.forget", request));
  return answer instanceof EffectFailed
    ? create(ForgetHostResponseSchema, { error: NO_KEEPER })
    : answer;
}

/** Has the documents of a disposable host restored, before it is registered again. */
export function* recallHost(
  { names }: RegistrarContext,
  workload: string,
  machine: string,
): Task<ApiError | undefined> {
  const answer = yield* attempt(callService(names, "host.recall", { workload, machine }));
  return answer instanceof EffectFailed ? NO_KEEPER : answer.error;
}
