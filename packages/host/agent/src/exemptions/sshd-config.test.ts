import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { readConfiguredPorts } from "./sshd-config.ts";

it.each([
  ["#Port 2222", [22]],
  ["port=2200 # moved\n  PORT \t2201\r\n", [2200, 2201]],
  ["Include parts/*.conf\nInclude /missing", [2222]],
  ["Port 2200\nListenAddress 10.0.0.1:2201\nListenAddress [fd00::1]:2202", [2201, 2202]],
  ["ListenAddress fd00::1:80\nListenAddress 10.0.0.1:2201 rdomain vrf", [22, 2201]],
  ["Include sshd_config", [22]],
])("an sshd_config with %j names the ports %j", (text, ports) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "ringwall-sshd-"));
  mkdirSync(join(folder.path, "parts"));
  writeFileSync(join(folder.path, "parts/port.conf"), 'Port "2222"');
  writeFileSync(join(folder.path, "sshd_config"), text);
  expect(readConfiguredPorts(join(folder.path, "sshd_config"))).toEqual(ports);
});
