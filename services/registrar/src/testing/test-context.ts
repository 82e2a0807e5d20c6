import type { Effect, StepClock } from "@ringwall/actor";
import { serviceContext } from "@ringwall/bus";
import type { Names } from "@ringwall/streams";
import type { RegistrarContext } from "../context.ts";

/** Creates a context for testing one registrar component in isolation. */
export function testContext(
  names: Names,
  moment: () => StepClock,
  instance = "one",
): RegistrarContext {
  return serviceContext({ names, instance, environment: "prod" }, {}, moment);
}

/** Returns the effects of the last step, with forks flattened. */
export function takeEffects({ outbox }: RegistrarContext): Effect[] {
  return outbox
    .takeEffects()
    .flatMap((effect) => (effect.kind === "fork" ? effect.effects : effect));
}
