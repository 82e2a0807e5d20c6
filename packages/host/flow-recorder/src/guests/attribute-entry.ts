import type { GuestRun } from "./guest-run.ts";

/** What the kernel counted for one flow of a guest address since the last reading. */
export interface Increase {
  readonly packets: number;
  /** The last of those packets arrived between these two times, in Unix seconds. */
  readonly earliestS: number;
  readonly latestS: number;
}

/** The runs that an increase belongs to. */
export interface Attribution {
  /** The run that the last packet belongs to, if that is certain. */
  readonly owner: GuestRun | undefined;
  /** Other runs that some of the packets may belong to. */
  readonly doubtful: readonly GuestRun[];
}

/**
 * Attributes an increase to the runs that had its address since the last reading. The kernel keeps
 * only the time of an entry's last packet, so earlier packets may be any earlier holder's.
 */
export function attributeEntry(
  { packets, earliestS, latestS }: Increase,
  holders: readonly GuestRun[],
): Attribution {
  const isRecording = ({ isNew, identity }: GuestRun) => !isNew || latestS >= identity.sinceS;
  // A guest whose start was not observed may have had the address before its run began.
  const begun = holders.filter((run) => isRecording(run) || !run.identity.isFromStart);
  const candidates = begun.filter(({ endS }) => endS === undefined || earliestS <= endS);
  const [only] = candidates.length === 1 ? candidates : [];
  const isCertain =
    only !== undefined &&
    isRecording(only) &&
    (only.lastSeenS === undefined || latestS <= only.lastSeenS);
  const owner = isCertain ? only : undefined;
  // A run that was not recording yet needs no gap: it reports nothing for that time.
  const possible = packets > 1 ? begun : candidates;
  return { owner, doubtful: possible.filter((run) => run !== owner && isRecording(run)) };
}
