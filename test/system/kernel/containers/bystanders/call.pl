# call.pl NAME SECONDS ADDRESS PORT [SOURCE]: calls serve.pl. Prints `open` if NAME answers in time, and otherwise
# `closed`. Further TCP calls follow, and `lossy` means that one of them had to repeat its first packet.
use Socket qw(:all);

my ($name, $seconds, $address, $port, $source) = @ARGV;
my $isUdp = $port =~ /^700[01]$/;
my ($FURTHER_CALLS, $TOTAL_RETRANSMITS_OFFSET) = (8, 100);

sub resolve { (getaddrinfo(@_, { flags => AI_NUMERICHOST }))[1] or die "cannot parse @_" }
sub finish { print @_; exit }

my $target = resolve($address, $port);

# Returns the number of repeated packets, or nothing without an answer.
sub call {
  socket(my $socket, $target->{family}, $isUdp ? SOCK_DGRAM : SOCK_STREAM, 0) or die $!;
  bind($socket, resolve($source, 0)->{addr}) or die $! if $source;
  if ($isUdp) {
    setsockopt($socket, SOL_SOCKET, SO_BROADCAST, 1);
    setsockopt($socket, SOL_SOCKET, SO_RCVTIMEO, pack("l! l!", 1, 0));
    send($socket, "?", 0, $target->{addr});
    while (recv($socket, my $answer, 100, 0)) { return 0 if $answer eq $name }
    return;
  }
  connect($socket, $target->{addr}) or return;
  my $repeats = unpack("x$TOTAL_RETRANSMITS_OFFSET L", getsockopt($socket, IPPROTO_TCP, TCP_INFO));
  syswrite($socket, "GET / HTTP/1.0\r\n\r\n");
  return grep({ $_ eq "$name\n" } <$socket>) ? $repeats : undef;
}

$SIG{ALRM} = sub { finish "closed" };
alarm $seconds;
select(undef, undef, undef, 0.2) until defined call();
$SIG{ALRM} = sub { finish "lossy" };
alarm 30;
unless ($isUdp) { (call() // 1) == 0 or finish "lossy" for 1 .. $FURTHER_CALLS }
finish "open";
