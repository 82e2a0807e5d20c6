/** The parts of a GuestStep's format that gateways and agents must compute alike. */
import { hash } from "node:crypto";
import type { GuestStep } from "@ringwall/wire";

/** A guest's head after a step. */
export interface SteppedHead {
  readonly workload: string;
  readonly epoch: bigint;
  readonly version: bigint | number;
  /** In hex. */
  readonly digest: string;
  readonly instance: string;
  /** Separated by commas. */
  readonly addresses: string;
}

/** Encodes guests' numbers as `GuestStep.guests`. */
export function guestBitmap(numbers: readonly number[]): Uint8Array<ArrayBuffer> {
  const bitmap = new Uint8Array((Math.max(0, ...numbers) >> 3) + 1);
  for (const number of numbers) {
    bitmap[number >> 3] = (bitmap[number >> 3] ?? 0) | (1 << (number & 7));
  }
  return bitmap;
}

/** Returns the numbers of a step's guests, in ascending order. */
export function steppedGuests({ guests }: Pick<GuestStep, "guests">): number[] {
  const numbers: number[] = [];
  for (const [index, byte] of guests.entries()) {
    for (let bit = 0; byte >> bit > 0; bit += 1) {
      if ((byte >> bit) & 1) numbers.push(8 * index + bit);
    }
  }
  return numbers;
}

/** Returns `GuestPush.steps_digest` in hex. `heads` are ordered by step, then by number. */
export function stepsDigest(heads: readonly SteppedHead[]): string {
  let lines = "";
  for (const { workload, epoch, version, digest, instance, addresses } of heads) {
    lines += `${workload} ${epoch} ${version} ${digest} ${instance} ${addresses}\n`;
  }
  return hash("sha256", lines, "hex");
}
