import type { Guest } from "../session/session.ts";

/** The numbers by which steps name a session's guests. They are reused, to keep bitmaps short. */
export class GuestNumbers {
  readonly #free: number[] = [];
  #highest = 0;

  /** Gives a guest a number, unless it has one. */
  assign({ placement }: Guest): void {
    placement.number ||= this.#free.pop() ?? ++this.#highest;
  }

  release({ placement }: Guest): void {
    if (placement.number > 0) this.#free.push(placement.number);
    placement.number = 0;
  }
}
