# listen FILE: appends "PORT TEXT" for each datagram at the UDP ports 7000 and 7001.
# send ADDRESS TEXT FILE SECONDS: sends once to both ports, and waits that long for FILE to show it.
# flood ADDRESS: sends 10,000 datagrams.
# repeat ADDRESS TEXT: sends to port 7001 every 2 ms and to port 7000 every 100 ms, for ten minutes.
# forge ADDRESS SOURCE: sends to port 7001 from another address, again and again.
my ($mode, $target, $text, $file, $seconds) = @ARGV;
sub ip { pack("C4", split /\./, shift) }
sub place { pack("S n a4 x8", 2, $_[1], ip($_[0])) }
if ($mode eq "listen") {
  my $port = fork() ? 7000 : 7001;
  socket(my $socket, 2, 2, 0) or die $!;
  bind($socket, place("0.0.0.0", $port)) or die $!;
  open(my $log, ">>", $target) or die $!;
  while (recv($socket, my $data, 99, 0)) { syswrite($log, "$port $data\n") }
} elsif ($mode eq "send") {
  socket(my $socket, 2, 2, 0) or die $!;
  send($socket, $text, 0, place($target, $_)) for 7001, 7000;
  for (1 .. $seconds * 50) {
    open(my $log, "<", $file) or die $!;
    last if grep { $_ eq "7000 $text\n" } <$log>;
    select(undef, undef, undef, 0.02);
  }
} elsif ($mode eq "flood") {
  socket(my $socket, 2, 2, 0) or die $!;
  send($socket, "flood", 0, place($target, 7000)) for 1 .. 10_000;
} elsif ($mode eq "repeat") {
  for (1 .. 300_000) {
    socket(my $socket, 2, 2, 0) or die $!;
    send($socket, $text, 0, place($target, $_ % 50 ? 7001 : 7000));
    select(undef, undef, undef, 0.002);
  }
} else {
  socket(my $socket, 2, 3, 255) or die $!;
  my $packet = pack("C2 n3 C2 n a4 a4 n4 a*", 0x45, 0, 0, 0, 0, 64, 17, 0, ip($text), ip($target), 9, 7001, 14, 0, "forged");
  while (1) { send($socket, $packet, 0, place($target, 0)); select(undef, undef, undef, 0.05) }
}
