# serve.pl NAME: answers with NAME over HTTP on ports 80 and 22, and to each datagram on port 7000, also of the
# group 239.1.2.3. It uses no module, so that its image is small.
my ($AF_INET6, $SOCK_STREAM, $SOCK_DGRAM, $IP_ADD_MEMBERSHIP) = (10, 1, 2, 35);

sub bound {
  my ($type, $port) = @_;
  socket(my $socket, $AF_INET6, $type, 0) or die $!;
  bind($socket, pack("S n x24", $AF_INET6, $port)) or die $!;
  $socket;
}

$SIG{CHLD} = "IGNORE";
for my $listener (map { bound($SOCK_STREAM, $_) } 80, 22) {
  listen($listener, 128);
  next if fork;
  for (;;) {
    accept(my $call, $listener) or next;
    next if fork;
    alarm 30;
    sysread($call, my $request, 1000);
    syswrite($call, "HTTP/1.0 200 OK\r\n\r\n$ARGV[0]\n");
    exit;
  }
}
my $socket = bound($SOCK_DGRAM, 7000);
# This fails on an internal network, which has no route for the group.
setsockopt($socket, 0, $IP_ADD_MEMBERSHIP, pack("C4 x4", 239, 1, 2, 3));
while (my $peer = recv($socket, my $datagram, 100, 0)) { send($socket, $ARGV[0], 0, $peer) }
