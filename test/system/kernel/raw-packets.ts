import { inNetns, runTool } from "@ringwall/devenv";
import type { Namespace } from "../../support/lab/namespace.ts";

/** Node has no raw sockets. Perl and its Socket module are part of every Debian system. */
const SEND = `
  use Socket;
  my ($address, $protocol, $count) = @ARGV;
  socket(my $raw, AF_INET, SOCK_RAW, $protocol) or die "socket: $!";
  send($raw, "x" x 20, 0, sockaddr_in(0, inet_aton($address))) or die "send: $!" for 1 .. $count;
`;

/** Sends IPv4 packets of any IP protocol from one machine of a lab to another. */
export async function sendRaw(
  from: Namespace,
  to: Pick<Namespace, "address">,
  protocol: number,
  count = 1,
): Promise<void> {
  const command = ["perl", "-e", SEND, to.address(), `${protocol}`, `${count}`];
  const [ip = "ip", ...args] = inNetns(from.host.netns, command);
  await runTool(ip, args);
}
