import type { Command } from "commander";

/** The headings of a command's options, in their order. */
const headings = new WeakMap<Command, readonly string[]>();

/** Puts options below headings in the help. Each heading has its long flags, separated by spaces. */
export function groupOptions(command: Command, groups: Readonly<Record<string, string>>): void {
  headings.set(command, Object.keys(groups));
  for (const [heading, flags] of Object.entries(groups)) {
    for (const option of command.options)
      if (flags.split(" ").includes(option.long ?? "")) option.helpGroup(heading);
  }
}

/** Returns the place of a heading in a command's help. One that `groupOptions` did not get is last. */
export function headingRank(command: Command, heading: string): number {
  const known = headings.get(command) ?? [];
  return known.includes(heading) ? known.indexOf(heading) : known.length;
}
