# The .rpm. packages.ts defines `version` and `tree`, a folder with the files.
Name: isthmus
Version: %{version}
Release: 1
Summary: Gateway between NATS regions
License: Apache-2.0
AutoReqProv: no
Requires: glibc >= 2.18, libgcc
Requires(pre): /usr/sbin/useradd
Provides: user(isthmus), group(isthmus)

# Stripping would remove the program from the executable.
%global __os_install_post %{nil}
%global _build_id_links none
%global _binary_payload w6.gzdio

%description
Isthmus connects NATS regions over a WAN, as a gateway box, a sidecar or a
tunnel. Begin with /usr/share/doc/isthmus/docs/how-to/install.md.

%install
cp -a '%{tree}/.' '%{buildroot}'

%pre
getent passwd isthmus >/dev/null ||
  useradd --system --user-group --no-create-home --home-dir / --shell /usr/sbin/nologin isthmus

# Neither starts nor restarts the service; see docs/develop/decisions/0045-packages-and-systemd.md.
%post
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload || true
if systemctl --quiet is-active isthmus; then
  echo "Isthmus still runs the old version. Run 'systemctl restart isthmus', on one server at a time, a standby first."
fi
if systemctl --quiet is-active 'isthmus@*'; then
  echo "The further boxes or pairs still run the old version. Run \"systemctl restart 'isthmus@*'\", on one host at a time."
fi
if systemctl --quiet is-active 'isthmus-tunnel@*'; then
  echo "The tunnel still runs the old version. Run \"systemctl restart 'isthmus-tunnel@*'\", on one host at a time."
fi

%preun
[ "$1" = 0 ] || exit 0
# If a nats-server cannot restart without its tunnel, this fails, and the package stays.
[ -z "$(find /etc/systemd/system /run/systemd/system -name 'zz-isthmus-tunnel*' 2>/dev/null)" ] || isthmus tunnel disable --yes || exit
if [ -d /run/systemd/system ]; then
  systemctl disable --now isthmus || true
  systemctl stop 'isthmus@*' || true
  systemctl disable isthmus@.service || true
fi

%postun
# All pairs share this folder, so systemd keeps it when their services stop.
[ "$1" != 0 ] || rm -rf /run/isthmus
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
fi

%files
%dir %attr(0750, root, isthmus) /etc/isthmus
%config(noreplace) /etc/isthmus/appliance.yaml
/usr/bin/isthmus
/usr/lib/isthmus
/usr/lib/systemd/system/isthmus*.service
/usr/share/bash-completion/completions/isthmus
/usr/share/fish/vendor_completions.d/isthmus.fish
/usr/share/zsh/site-functions/_isthmus
/usr/share/isthmus
%doc /usr/share/doc/isthmus
%license /usr/share/licenses/isthmus
