#!/bin/sh
# Installs a stand-in for ringwall-agent_0.1.0_all.deb, made from the current package: the name, version,
# architecture, configuration file and paths of that release, and no runtime.
set -eu
dpkg-deb --control ringwall-agent_*.deb control
mkdir -p old/opt/ringwall old/usr/bin
mv control old/DEBIAN
dpkg-deb --fsys-tarfile ringwall-agent_*.deb | tar -x -C old ./etc ./usr/lib
touch old/opt/ringwall/agent.mjs old/opt/ringwall/ringwall.mjs old/opt/ringwall/command.cjs
ln -s /opt/ringwall/command.cjs old/usr/bin/ringwall
sed -i 's#/opt/ringwall/node/bin/node#/usr/bin/node#' old/usr/lib/systemd/system/ringwall-agent.service
sed -i 's/^Version: .*/Version: 0.1.0/; s/^Architecture: .*/Architecture: all/; s/^Depends: .*/Depends: nftables/' \
  old/DEBIAN/control
dpkg-deb --root-owner-group --build old old.deb
dpkg --install old.deb
