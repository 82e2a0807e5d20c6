import { RingwallError } from "@ringwall/basics";
import type { FailureCode } from "../message.ts";

/** Thrown inside a task when an effect that it waits for fails. */
export class EffectFailed extends RingwallError<FailureCode> {
  override readonly name = "EffectFailed";

  constructor(effect: string, code: FailureCode, detail: string) {
    super(code, `${effect} failed (${code}): ${detail}`);
  }
}
