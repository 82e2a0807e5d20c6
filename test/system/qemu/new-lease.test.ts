import { writeFile } from "node:fs/promises";
import { expect, it } from "vitest";
import { expectCalls, Hypervisors, OUTSIDE } from "../../support/kernel/hypervisor.ts";
import { VirtualMachine } from "./machine/virtual-machine.ts";

const [LISTED, LEASED, NEIGHBOUR] = ["192.168.1.10", "192.168.1.57", "192.168.1.20"];
const MAC = "52:54:00:00:00:10";
const CONFIGURE = `#!/busybox/sh
[ $1 = bound ] && ip address add $ip/24 dev eth0 && ip route add default via $router`;

it("an enforced VM that gets a new lease stays closed, and its neighbour notices nothing", async () => {
  await using lab = await Hypervisors.open();
  const [host, outside, unlisted] = [
    lab.host("hv-1"),
    lab.host("outside"),
    await lab.addVm("unlisted"),
  ];
  await lab.plug(unlisted, { address: NEIGHBOUR, mac: "52:54:00:00:00:20" });
  await host.listGuests({ "db-1": LISTED });

  let boots = 0;
  async function bootWithLease(address: string): Promise<VirtualMachine> {
    const [tap, settings] = [`tap${boots++}`, lab.file("udhcpd.conf")];
    await writeFile(
      settings,
      `interface virbr0\nstart ${address}\nend ${address}\nopt router 192.168.1.1\nlease_file /dev/null\n`,
    );
    const server = await host.sh(`ip tuntap add ${tap} mode tap; ip link set ${tap} master virbr0 up
      busybox udhcpd -f ${settings} >/dev/null 2>&1 & printf $!`);
    const vm = await VirtualMachine.bootOnTap("bookworm", {
      netns: host.host.netns,
      tap,
      mac: MAC,
    });
    const leased = await vm.sh(
      `cat >/tmp/configure <<'END'\n${CONFIGURE}\nEND`,
      "chmod +x /tmp/configure; modprobe virtio_pci; modprobe virtio_net; ip link set eth0 up",
      "udhcpc -q -n -t 20 -i eth0 -s /tmp/configure",
      "mkdir /tmp/page; echo served >/tmp/page/index.html; httpd -h /tmp/page; ip -4 address show eth0",
    );
    await host.sh(`kill ${server}`);
    expect(leased).toContain(`inet ${address}/24`);
    return vm;
  }

  {
    await using vm = await bootWithLease(LISTED);
    await lab.synced();
    await expectCalls(
      [[outside, LISTED]],
      [
        [unlisted, LISTED],
        [vm, OUTSIDE],
      ],
    );
  }
  // libvirt deletes the tap device of a VM that stops.
  await host.sh("ip link delete tap0");

  await using vm = await bootWithLease(LEASED);
  await expectCalls(
    [
      [unlisted, OUTSIDE],
      [outside, NEIGHBOUR],
    ],
    [
      [outside, LEASED],
      [unlisted, LEASED],
      [vm, OUTSIDE],
      [vm, NEIGHBOUR],
    ],
  );
  await lab.expectSsh();
  await lab.shows("get workloads db-1 --json", /DEGRADED.*closed at port tap1/s);

  await host.listGuests({ "db-1": LEASED });
  await lab.synced();
  await expectCalls(
    [[outside, LEASED]],
    [
      [unlisted, LEASED],
      [vm, OUTSIDE],
    ],
  );
});
