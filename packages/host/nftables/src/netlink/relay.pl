# Copies messages between a netlink socket and the standard streams, because Node cannot
# open such a socket (docs/adr/0021-tables-are-read-over-netlink.md). relay.ts starts it with:
#
#   requests                      to send requests and receive their replies
#   monitor                       to receive the kernel's nftables events as well
#   network=GROUPS                to receive the events of a bit mask of rtnetlink groups instead
#   packets ON_SILENCE ON_EXIT    to serve a packet queue
#
# ON_SILENCE and ON_EXIT are messages in hex. The relay sends them to the kernel by itself, so that no
# packet waits for an agent that hangs or has died.
#
# The relay writes an empty message once the socket is open. It ends when its input closes, or with
# the errno of a failed call. It loads no module, not even strict, which relay.test.ts applies.

# From <sys/socket.h>, <errno.h>, <linux/netlink.h> and <linux/netfilter/nfnetlink.h>.
my ($AF_NETLINK, $SOCK_RAW, $NETLINK_ROUTE, $NETLINK_NETFILTER) = (16, 3, 0, 12);
my ($SOL_SOCKET, $SO_RCVBUF, $SO_RCVBUFFORCE) = (1, 8, 33);
my ($SOL_NETLINK, $NETLINK_NO_ENOBUFS) = (270, 5);
my ($MSG_DONTWAIT, $EINTR, $EAGAIN) = (64, 4, 11);
my ($NLMSG_NOOP, $BATCH_BEGIN, $BATCH_END) = (1, 16, 17);
my $NFNLGRP_NFTABLES = 7;

my $HEADER_BYTES = 16;
my $READ_BYTES = 1 << 16;
my $DATAGRAM_BYTES = 1 << 17;
# Replies that are already waiting are written together, until they reach this size.
my $WRITE_BYTES = 8000;
my $SILENCE_SECONDS = 2;

my ($purpose, $network_groups) = split /=/, $ARGV[0];
my ($on_silence, $on_exit) = map { pack "H*", $_ } @ARGV[1, 2];
my $kernel;
# The input that has not been sent yet, because its last message or batch is incomplete.
my $unsent = "";
# The replies that have not been written yet.
my $unwritten = "";

sub open_socket {
  my $protocol = $purpose eq "network" ? $NETLINK_ROUTE : $NETLINK_NETFILTER;
  socket($kernel, $AF_NETLINK, $SOCK_RAW, $protocol) or die "$!\n";

  # The first option is capped by net.core.rmem_max. The second is not, but needs a privilege.
  my $buffer_bytes = $purpose eq "packets" ? 4 << 20 : 16 << 20;
  setsockopt($kernel, $SOL_SOCKET, $SO_RCVBUF, $buffer_bytes);
  setsockopt($kernel, $SOL_SOCKET, $SO_RCVBUFFORCE, $buffer_bytes);

  my $groups = $purpose eq "monitor" ? 1 << ($NFNLGRP_NFTABLES - 1) : $network_groups // 0;
  bind($kernel, pack("SSLL", $AF_NETLINK, 0, 0, $groups)) or die "$!\n";
}

sub protect_queued_packets {
  # An overflow is no error here, because the kernel lets those packets pass.
  setsockopt($kernel, $SOL_NETLINK, $NETLINK_NO_ENOBUFS, 1);

  # The kernel drops the packets of a queue whose socket closes, so the relay must outlive a signal
  # to the whole service.
  $SIG{$_} = "IGNORE" for qw(TERM INT HUP PIPE);

  # While the agent stays silent, the message is repeated every second.
  $SIG{ALRM} = sub {
    send($kernel, $on_silence, 0);
    alarm 1;
  };
}

# Returns how many bytes of $unsent are whole messages outside an unfinished batch. A batch must go
# out in one send: the kernel would abort a part of one, and still acknowledge its commands.
# It must also go out alone: the kernel refuses a batch that follows another message, and ignores
# what follows a batch.
# Requests go out one by one, because a socket refuses a dump while another one is running.
sub sendable_bytes {
  my ($offset, $sendable, $is_in_batch) = (0, 0, 0);
  while ($offset + $HEADER_BYTES <= length $unsent) {
    my ($length, $type) = unpack("LS", substr($unsent, $offset, 6));
    $offset += $length;
    last if $length == 0 or $offset > length $unsent;
    last if $type == $BATCH_BEGIN and $sendable > 0;
    $is_in_batch = 1 if $type == $BATCH_BEGIN;
    $is_in_batch = 0 if $type == $BATCH_END;
    next if $is_in_batch;
    $sendable = $offset;
    last if $purpose eq "requests" or $type == $BATCH_END;
  }
  return $sendable;
}

sub copy_to_kernel {
  sysread(STDIN, $unsent, $READ_BYTES, length $unsent) or exit;
  alarm $SILENCE_SECONDS if $on_silence;
  while (my $sendable = sendable_bytes()) {
    send($kernel, substr($unsent, 0, $sendable, ""), 0) or die "$!\n";
    next if $purpose ne "requests";
    # The kernel continues a dump during each read, so an empty socket means that it has ended.
    write_replies() while read_replies();
  }
}

# Returns true if it has stopped at $WRITE_BYTES, and false if the socket is empty.
sub read_replies {
  my $datagram = "";
  while (length $unwritten < $WRITE_BYTES) {
    if (!defined recv($kernel, $datagram, $DATAGRAM_BYTES, $MSG_DONTWAIT)) {
      return 0 if $! == $EAGAIN;
      die "$!\n";
    }
    # The reader expects each message to start at a multiple of four bytes.
    $unwritten .= $datagram . "\0" x (-length($datagram) % 4);
  }
  return 1;
}

sub write_replies {
  print $unwritten or exit;
  $unwritten = "";
}

END {
  send($kernel, $on_exit, 0) if $on_exit;
}

open_socket();
protect_queued_packets() if $purpose eq "packets";
binmode $_ for *STDIN, *STDOUT, $kernel;
# Do not buffer the output.
$| = 1;
print pack("LSSLL", $HEADER_BYTES, $NLMSG_NOOP, 0, 0, 0);

my $watched = "";
vec($watched, fileno STDIN, 1) = 1;
vec($watched, fileno $kernel, 1) = 1;
while (1) {
  my $readable = $watched;
  if (select($readable, undef, undef, undef) < 0) {
    next if $! == $EINTR;
    die "$!\n";
  }
  copy_to_kernel() if vec($readable, fileno STDIN, 1);
  read_replies() if vec($readable, fileno $kernel, 1);
  write_replies();
}
