import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import {
  architecture,
  CONFIGURATION,
  DESCRIPTION,
  HOME,
  type HostTree,
  REVISION,
  SUMMARY,
} from "./host-tree.ts";

/** Packs the tree as an .rpm. */
export async function packRpm(
  root: string,
  tree: HostTree,
  scratch: string,
  out: string,
): Promise<void> {
  const file = join(scratch, "ringwall-agent.spec");
  writeFileSync(file, spec(root, tree));
  const macros = [
    `_topdir ${join(scratch, "rpm")}`,
    `_dbpath ${join(scratch, "rpm/database")}`,
    `_rpmdir ${out}`,
    "_rpmfilename %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm",
    "_binary_payload w3.zstdio",
    "_buildhost localhost",
    // The bundled binaries are packed as they are: not stripped, and without debug links.
    "__os_install_post %{nil}",
    "debug_package %{nil}",
    "_build_id_links none",
  ];
  await promisify(execFile)("rpmbuild", [
    "-bb",
    "--quiet",
    "--target",
    architecture().rpm,
    ...macros.flatMap((macro) => ["--define", macro]),
    file,
  ]);
}

/**
 * The scriptlets are Debian's maintainer scripts. RPM passes the number of versions that stay installed,
 * which the first line of each scriptlet translates to Debian's arguments. nftables is required without a
 * version, because distributions give it different epochs; `ringwall doctor` checks the version.
 */
function spec(root: string, { folder, version, glibc, systemFiles }: HostTree): string {
  const script = (name: string) =>
    readFileSync(join(root, "deploy/debian/scripts", name), "utf8").replaceAll("%", "%%");
  return `Name: ringwall-agent
Version: ${version}
Release: ${REVISION}
Summary: ${SUMMARY}
License: Apache-2.0
AutoReqProv: no
Requires: glibc >= ${glibc}, libstdc++.so.6()(64bit), libatomic.so.1()(64bit)
Requires: nftables
Requires: iproute

%description
${DESCRIPTION.join("\n")}

%install
cp --archive '${folder}/.' '%{buildroot}'

%post
if [ "$1" = 1 ]; then set -- configure; else set -- configure upgraded; fi
${script("postinst")}
%preun
if [ "$1" = 0 ]; then set -- remove; else set -- upgrade; fi
${script("prerm")}
%postun
if [ "$1" = 0 ]; then set -- remove; else set -- upgrade; fi
${script("postrm")}
%files
%defattr(-,root,root,-)
${HOME}
%dir /etc/ringwall
%dir /usr/share/doc/ringwall
${systemFiles.map((path) => (path === CONFIGURATION ? `%config(noreplace) ${path}` : path)).join("\n")}
`;
}
