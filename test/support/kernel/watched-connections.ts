/** TCP connections whose two ends record what happens to them. It needs only Perl, so it runs in qemu too. */
import { eventually } from "@ringwall/testkit";
import { ANSWER_MS } from "./calls.ts";
import type { Machines, Name } from "./guest-lab.ts";

/** Each end appends what it reads to a file, and then `reset` or `closed`. SIGUSR1 makes it send `data`. */
const PRELUDE = String.raw`
  use Socket qw(:DEFAULT inet_pton pack_sockaddr_in6);
  my ($folder, @args) = @ARGV;
  sub note { open(my $file, ">>", "$folder/$_[0]") or die $!; print $file "$_[1]\n" }
  sub watch {
    my ($socket, $end) = @_;
    alarm 600;
    $SIG{USR1} = sub { syswrite($socket, "data") };
    note("$end.pid", $$);
    note($end, "open");
    while (1) {
      my $count = sysread($socket, my $text, 100);
      next if !defined $count and $! == 4;
      note($end, $count ? $text : $! == 104 && !defined $count ? "reset" : "closed");
      unlink "$folder/$end.pid" and exit unless $count;
    }
  }`;

const SERVER = `${PRELUDE}
  socket(my $listener, AF_INET6, SOCK_STREAM, 0) or die $!;
  bind($listener, pack_sockaddr_in6($args[0], inet_pton(AF_INET6, "::"))) or die $!;
  listen($listener, 100);
  if (my $pid = fork) { note("listeners.pid", $pid); exit }
  alarm 600;
  $SIG{CHLD} = "IGNORE";
  while (accept(my $socket, $listener)) {
    next if fork;
    sysread($socket, my $id, 100) or exit;
    watch($socket, "$id.server");
  }`;

const CLIENT = `${PRELUDE}
  my ($id, $to, $port) = @args;
  my $v6 = $to =~ /:/;
  socket(my $socket, $v6 ? AF_INET6 : AF_INET, SOCK_STREAM, 0) or die $!;
  alarm 60;
  connect($socket, $v6 ? pack_sockaddr_in6($port, inet_pton(AF_INET6, $to)) : pack_sockaddr_in($port, inet_aton($to))) or die $!;
  syswrite($socket, $id);
  watch($socket, "$id.client") unless fork;`;

export type End = "client" | "server";

export class WatchedConnections implements AsyncDisposable {
  readonly #lab: Machines;
  readonly #folder: string;
  #count = 0;

  /** `folder` must exist where the lab's machines run. */
  constructor(lab: Machines, folder: string) {
    this.#lab = lab;
    this.#folder = folder;
  }

  async serve(name: Name, ...ports: readonly number[]): Promise<void> {
    for (const port of ports) await this.#perl(name, SERVER, `${port}`);
  }

  /** Opens a connection whose client has sent a request, and waits for an answer. Returns its id. */
  async open(from: Name, address: string, port: number): Promise<string> {
    const id = `${from}-${address}-${port}-${this.#count++}`;
    await this.#perl(from, CLIENT, `${id} ${address} ${port}`);
    await this.expect([id], { client: "open", server: "open" });
    return id;
  }

  async send(id: string, end: End): Promise<void> {
    await this.#lab.sh("node", `kill -USR1 $(cat ${this.#folder}/${id}.${end}.pid)`);
  }

  /** Waits until the ends of each connection have recorded exactly these events, such as `open reset`. */
  async expect(ids: readonly string[], events: Partial<Record<End, string>>): Promise<void> {
    const wanted = ids.flatMap((id) =>
      Object.entries(events).map(([end, text]) => [`${id}.${end}`, text] as const),
    );
    const read = () =>
      this.#lab.sh(
        "node",
        `cd ${this.#folder}`,
        ...wanted.map(([file]) => `echo ${file} $(cat ${file} 2>/dev/null)`),
      );
    const text = wanted.map((each) => `${each.join(" ")}\n`).join("");
    await eventually(text, read, (found) => found === text, ANSWER_MS);
  }

  /** Sends data on connections that have been idle, and waits until it arrives. */
  async expectAlive(ids: readonly string[]): Promise<void> {
    for (const id of ids) await this.send(id, "client");
    await this.expect(ids, { client: "open", server: "open data" });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#lab.sh("node", `kill $(cat ${this.#folder}/*.pid) || true`);
  }

  #perl(name: Name, program: string, args: string): Promise<string> {
    const errors = `${this.#folder}/errors`;
    const run = `perl -e '${program}' ${this.#folder} ${args} </dev/null >/dev/null 2>${errors}`;
    return this.#lab.sh(name, `${run} || { cat ${errors} >&2; exit 1; }`);
  }
}
