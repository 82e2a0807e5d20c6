/** The file of a network namespace, such as `/run/netns/lab`. Undefined is that of this process. */
export type Netns = string | undefined;

/** Returns the namespace in which a command runs, so that sockets can be opened beside it. */
export function netnsOf([program, object, verb, name]: readonly string[]): Netns {
  return program === "ip" && object === "netns" && verb === "exec"
    ? `/run/netns/${name}`
    : undefined;
}
