#!/bin/sh
# Builds old.deb or old.rpm, a stand-in for the packages up to 0.7.0: their scripts, units and
# configuration file, without programs. The .deb also has the architecture and the paths of 0.1.0.
#   previous-package.sh deb|rpm
# Its input was made with:
#   git archive -o 1df6aba3-package.tar.gz 1df6aba3 deploy/debian/scripts deploy/systemd ':!*.md'
set -eu
tar -xzf 1df6aba3-package.tar.gz
scripts=deploy/debian/scripts
mkdir -p old/opt/ringwall old/usr/bin old/usr/lib/systemd/system
install -Dm600 deploy/systemd/agent.env old/etc/ringwall/agent.env
cp deploy/systemd/ringwall-* old/usr/lib/systemd/system
touch old/opt/ringwall/agent.mjs old/opt/ringwall/ringwall.mjs old/opt/ringwall/command.cjs
ln -s /opt/ringwall/command.cjs old/usr/bin/ringwall
sed -i 's#/opt/ringwall/node/bin/node#/usr/bin/node#' old/usr/lib/systemd/system/ringwall-agent.service

if [ "$1" = deb ]; then
  install -D -m755 -t old/DEBIAN "$scripts"/*
  echo /etc/ringwall/agent.env >old/DEBIAN/conffiles
  printf '%s\n' 'Package: ringwall-agent' 'Version: 0.1.0' 'Architecture: all' 'Depends: nftables' \
    'Maintainer: Ringwall <ringwall@localhost>' 'Description: stand-in' >old/DEBIAN/control
  dpkg-deb --root-owner-group --build old old.deb
  exit
fi

removal='if [ "$1" = 0 ]; then set -- remove; else set -- upgrade; fi'
cat >old.spec <<SPEC
Name: ringwall-agent
Version: 0.1.0
Release: 1
Summary: stand-in
License: Apache-2.0
AutoReqProv: no
%description
%install
cp -a $PWD/old/. %{buildroot}
%post
if [ "\$1" = 1 ]; then set -- configure; else set -- configure upgraded; fi
$(cat $scripts/postinst)
%preun
$removal
$(cat $scripts/prerm)
%postun
$removal
$(cat $scripts/postrm)
%files
/opt/ringwall
/usr/bin/ringwall
/usr/lib/systemd/system/*
%config(noreplace) /etc/ringwall/agent.env
SPEC
rpmbuild -bb --quiet --define "_rpmdir $PWD" --define '_rpmfilename old.rpm' \
  --define '__os_install_post %{nil}' old.spec
