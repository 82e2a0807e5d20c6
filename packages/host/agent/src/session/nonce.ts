import type { StepClock } from "@ringwall/actor";

/** Returns 64 random bits that identify one Hello. */
export function nonce(moment: StepClock): bigint {
  const high = BigInt(Math.floor(moment.random() * 0x1_0000_0000));
  const low = BigInt(Math.floor(moment.random() * 0x1_0000_0000));
  return (high << 32n) | low;
}
