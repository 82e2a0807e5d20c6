let read = () => 0;

/** Makes a world's clock the source of `nowMs`. */
export function useClock(clock: () => number): void {
  read = clock;
}

/** Returns the current world's virtual time in milliseconds. */
export function nowMs(): number {
  return read();
}
