/** The probability of each fault, from 0 (never) to 1 (always), and maximum delays. */
export interface Faults {
  /** A core message, request or answer is not delivered. */
  readonly lose: number;
  /** A core message is delivered twice. */
  readonly duplicate: number;
  /** A core message overtakes earlier ones of its sender. */
  readonly reorder: number;
  /** A core message or a stream record is delayed. */
  readonly delay: number;
  /** Maximum delay of a `delay` fault. */
  readonly delayMs: number;
  /** A request fails with "no responders" although a subscriber exists. */
  readonly noResponders: number;
  /** An append attempt does not reach the stream. */
  readonly loseAppend: number;
  /** An append attempt is stored, but its acknowledgement is lost. */
  readonly loseAck: number;
  /** A read of a subject's last message returns the previous one. */
  readonly staleRead: number;
  /** A reader's replica falls behind the stream's leader. */
  readonly lag: number;
  /** Longest time until that replica has caught up. */
  readonly lagMs: number;
  /** An actor with `mayCrash` crashes after a step. */
  readonly crash: number;
  /** Maximum time until a crashed actor restarts. */
  readonly restartMs: number;
}

export const NO_FAULTS: Faults = {
  lose: 0,
  duplicate: 0,
  reorder: 0,
  delay: 0,
  delayMs: 0,
  noResponders: 0,
  loseAppend: 0,
  loseAck: 0,
  staleRead: 0,
  lag: 0,
  lagMs: 0,
  crash: 0,
  restartMs: 0,
};
