import type { Effect, Message, Reducer, StepClock } from "@ringwall/actor";

/** Read-only hooks for an actor's incoming messages (`takes`) and outgoing effects (`wants`). */
export interface Observer {
  takes?(message: Message): void;
  wants?(effects: readonly Effect[]): void;
}

/** Wraps a reducer and passes its messages and effects to an observer. */
export class Observed<R extends Reducer> implements Reducer {
  readonly inner: R;
  readonly #observer: Observer;

  constructor(inner: R, observer: Observer) {
    this.inner = inner;
    this.#observer = observer;
  }

  step(message: Message, moment: StepClock): readonly Effect[] {
    this.#observer.takes?.(message);
    const effects = this.inner.step(message, moment);
    if (this.#observer.wants !== undefined) {
      this.#observer.wants(effects.some(isFork) ? effects.flatMap(flatten) : effects);
    }
    return effects;
  }
}

function flatten(effect: Effect): readonly Effect[] {
  return isFork(effect) ? effect.effects.flatMap(flatten) : [effect];
}

function isFork(effect: Effect): effect is Extract<Effect, { readonly kind: "fork" }> {
  return effect.kind === "fork";
}
