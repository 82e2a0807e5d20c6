/** Whole TCP and UDP exchanges between the machines of a guest lab, in both families. */
import { expect } from "vitest";
import type { Machines, Name } from "./guest-lab.ts";

/** The caller, the dialled IPv4 and IPv6 address, and the port. */
export type Call = readonly [from: Name, dial: readonly string[], port: number];

const SOCKETS = `
  use Socket qw(:DEFAULT inet_pton pack_sockaddr_in6); use IO::Handle; use IO::Select;
  my $all = IO::Select->new;
  sub address {
    my ($ip, $port) = @_;
    $ip =~ /:/ ? pack_sockaddr_in6($port, inet_pton(AF_INET6, $ip)) : pack_sockaddr_in($port, inet_aton($ip))
  }
  sub open_socket {
    my ($kind, $ip, $port) = split /,/, shift;
    socket(my $s, $ip =~ /:/ ? AF_INET6 : AF_INET, $kind eq "tcp" ? SOCK_STREAM : SOCK_DGRAM, 0) or die $!;
    setsockopt($s, SOL_SOCKET, SO_REUSEADDR, 1);
    $s->blocking(0);
    $all->add($s);
    ($s, address($ip, $port))
  }`;

/** Binds its arguments, and then answers in the background. It prints the id of that process. */
const SERVER = `${SOCKETS}
  for (@ARGV) { my ($s, $at) = open_socket($_); bind($s, $at) or die "bind $_: $!"; listen($s, 64) }
  if (my $pid = fork) { print $pid; exit }
  close STDOUT; close STDERR; $SIG{PIPE} = "IGNORE";
  while (my @ready = $all->can_read(600)) {
    for my $s (@ready) {
      if (accept(my $client, $s)) { send($client, "x", 0) }
      elsif (my $from = recv($s, my $data, 1, 0)) { send($s, "x", 0, $from) }
    }
  }`;

/** Prints the calls that were answered or refused. It waits up to 20 s for those that should be. */
const CLIENT = `${SOCKETS}
  my $port = shift;
  my %calls;
  for (@ARGV) {
    my ($s, $at) = open_socket($_);
    bind($s, address(/:/ ? "::" : "0.0.0.0", $port++)) or die $!;
    connect($s, $at);
    send($s, "x", 0) if /^udp/;
    $calls{$s} = $_;
  }
  while (my @ready = $all->can_read((grep /passes/, values %calls) ? 20 : 0.2)) {
    for my $s (@ready) {
      print delete $calls{$s}, sysread($s, my $data, 1) ? "" : " refused", "\\n";
      $all->remove($s);
    }
  }`;

/** No source port is used twice, so no call continues the connection of an earlier one. */
let nextPort = 10_000;

function targets(addresses: readonly string[], port: number): string[] {
  return addresses.flatMap((address) => [`tcp,${address},${port}`, `udp,${address},${port}`]);
}

/** Starts a server on a machine, and returns a function that stops it. */
export async function serve(
  lab: Machines,
  name: Name,
  addresses: readonly string[],
  ports: readonly number[],
): Promise<() => Promise<unknown>> {
  const bound = ports.flatMap((port) => targets(addresses, port));
  const pid = await lab.sh(name, `perl -e '${SERVER}' ${bound.join(" ")}`);
  return () => lab.sh(name, `kill ${pid}`);
}

/** Expects an answer to each passing call, and silence for each dropped one. */
export async function expectCalls(
  lab: Machines,
  passing: readonly Call[],
  dropped: readonly Call[] = [],
): Promise<void> {
  for (const name of new Set([...passing, ...dropped].map(([from]) => from))) {
    const own = (calls: readonly Call[]) =>
      calls.flatMap(([from, dial, port]) => (from === name ? targets(dial, port) : []));
    const expected = own(passing).map((target) => `${target},passes`);
    const all = [...own(dropped), ...expected];
    const firstPort = nextPort;
    nextPort += all.length;
    const output = await lab.sh(name, `perl -e '${CLIENT}' ${firstPort} ${all.join(" ")}`);
    expect(output.split("\n").filter(Boolean).sort(), `from ${name}`).toEqual(expected.sort());
  }
}
