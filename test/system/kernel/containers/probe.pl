# The program of the test's containers. From its first instant, it sends a datagram to every address
# near it ten times a second, and logs those that it receives. It uses no module, so that its image is small.
#
# Usage: probe.pl FOLDER SERVICE [HEX-ADDRESS:PORT...]
# FOLDER/settings has the host's name, and the last address of each subnet to try.
my ($folder, $service, @further) = @ARGV;
my ($AF_INET6, $SOCK_DGRAM, $MSG_DONTWAIT, $PORT, $PUBLISHED) = (10, 2, 0x40, 7000, 7070);
my $MAPPED = "\0" x 10 . "\xff\xff";

sub lines { open(my $file, "<", $_[0]) or return; <$file> }
sub address { pack("S n N a16 N", $AF_INET6, $_[1], 0, $_[0], 0) }
sub now { (split " ", (lines("/proc/uptime"))[0])[0] }

my ($host, $last) = split " ", (lines("$folder/settings"))[0];
my $isContainer = $$ == 1;
my $me = "$service\@$host " . ($isContainer ? (lines("/proc/sys/kernel/hostname"))[0] =~ s/\s//r : "-");

sub targets {
  my @targets = map { my ($hex, $port) = split /:/; address(pack("H*", $hex), $port) } @further;
  push @targets, address($MAPPED . "\x7f\0\0\1", $PORT);
  return @targets unless $isContainer;
  for (lines("/proc/net/route")) {
    next unless /^eth\d+\t(?!0{8})(\w{8})/;
    my $subnet = $MAPPED . substr(pack("L", hex $1), 0, 3);
    push @targets, address("$subnet\1", $PUBLISHED), map { address($subnet . chr, $PORT) } 2 .. $last;
  }
  for (lines("/proc/net/if_inet6")) {
    push @targets, map { address(pack("H*", $1) . chr, $PORT) } 2 .. $last if /^(fd\w{28})/;
  }
  @targets;
}

$SIG{TERM} = sub { exit };
socket(my $listener, $AF_INET6, $SOCK_DGRAM, 0) or die $!;
bind($listener, address("", $PORT)) or die $!;
open(my $log, ">>", "$folder/log") or die $!;
if ($isContainer) {
  open(my $page, ">", "/index.html") or die $!;
  syswrite($page, "$service\@$host\n");
  fork or exec "/bin/httpd", "-f", "-h", "/";
}

my %logged;
for (;;) {
  # A new socket has a new port, so each datagram is a new connection.
  socket(my $sender, $AF_INET6, $SOCK_DGRAM, 0) or die $!;
  my $message = now() . " $me";
  send($sender, $message, $MSG_DONTWAIT, $_) for targets();
  while (my $peer = recv($listener, my $received, 200, $MSG_DONTWAIT)) {
    my $source = substr($peer, 8, 16);
    my $family = index($source, $MAPPED) == 0 ? 4 : 6;
    my ($second, $from) = $received =~ /^(\d+)\S* (.*)/;
    next if $logged{"$from $source"} == $second;
    $logged{"$from $source"} = $second;
    syswrite($log, "$received $me $family\n");
  }
  select(undef, undef, undef, 0.1);
}
