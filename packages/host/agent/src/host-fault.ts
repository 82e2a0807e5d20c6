/** A failure of the host, after which the same policy must be applied again. */
export interface HostFault {
  readonly part: "kernel" | "disk";
  readonly detail: string;
}

/** Formats a fault for acknowledgements and the agent's status. */
export function describeFault({ part, detail }: HostFault): string {
  return part === "disk" ? `FAILED: in force, but not stored: ${detail}` : `FAILED: ${detail}`;
}
