#!/bin/sh
# Installs what `isthmus import` wrote, and upgrades it, by ssh as root; see docs/guide/sidecar.md and tunnel.md:
#
#   install.sh sidecar|tunnel FOLDER HOST...       on the hosts of Isthmus
#   install.sh upgrade|stop HOST...
#   install.sh nats-server|switch FOLDER HOST...   on those of the nats-servers
#   install.sh revert|restart HOST...
#
# sidecar, tunnel: each host gets the package unless it has one, and in /etc/isthmus the files of FOLDER and its
# certificate. Then Isthmus starts. A file that exists stays as it is, so a second run adds only new credentials.
# A tunnel is named after its host. Without a certificate of its own, it gets that of the nats-server there with each run.
#
# upgrade: name the servers of one region, a standby first. Each gets the package and is restarted while the others are
# ready. stop: stops and disables Isthmus.
#
# nats-server, for sidecars: FOLDER is a copy of /etc/nats. Each host gets its certificate, as /etc/nats/leaf-tls, and the
# lines by which each FILE.new differs from FILE; its old file stays as FILE.orig. You restart the nats-servers.
#
# switch: FOLDER is that of the tunnels. Changes the gateway block of each nats-server, keeps the change as FILE.undo, and
# restarts the server. revert takes the change back, and restarts it. restart changes nothing. All three go on when the
# server is healthy and connected to its regions again; until then, the next switch or revert restarts it once more. They
# restart the systemd unit $NATS_UNIT (default: nats-server), and ask the monitoring port with curl, at $MONITOR (default:
# http://127.0.0.1:8222).
#
# The script stops at the first server that is not ready within $READY_SECONDS (default: 60). The certificates are in the
# folder $CERTIFICATES (default: certificates), as certificates.sh writes them. The .deb or .rpm is in the folder $PACKAGES
# (default: the working folder, or dist).
set -eu
usage='write install.sh sidecar|tunnel|nats-server|switch FOLDER HOST..., or install.sh upgrade|stop|revert|restart HOST...'
case ${1:-} in -h | --help) exec sed -n '2,/^set -eu/s/^# \{0,1\}//p' "$0" ;; esac
kind=${1:?$usage}
shift
case $kind in sidecar | tunnel | nats-server | switch) folder=${1:?$usage} && shift ;; esac
: "${1:?$usage}"
monitor=${MONITOR:-http://127.0.0.1:8222}
unit=${NATS_UNIT:-nats-server}
# Exists from before a change until the restarted nats-server is ready. It lists the regions that the server had.
pending=/etc/nats/restart.pending
certificates=${CERTIFICATES:-certificates}
umask 077
files=$(mktemp -d)
trap 'rm -r "$files"' EXIT

fail() { printf 'install.sh: %s\n' "$1" >&2; exit 1; }
there() { ssh "root@$host" "$@"; }
# Prints its argument as one word for the shell that ssh starts.
quoted() { printf "'%s'" "$(printf '%s\n' "$1" | sed "s/'/'\\\\''/g")"; }
# each FOLDER PATTERN COMMAND: runs the command with the path of each such file, relative to the folder.
each() {
  (cd -- "$1" && find . -type f -name "$2") | while IFS= read -r path; do "$3" "$path" </dev/null; done
}
# Copies the contents of $files into a folder of the host.
send() { (cd "$files" && tar -cf - -- *) | there "tar -C $1 --skip-old-files --no-same-owner -xf -"; }
change() { patch --force --silent --fuzz=1 "$@" "$files/conf" "$files/changes"; }

# await WHAT COMMAND...: repeats the command until it succeeds. Else it fails with WHAT, the command's output, and $undo.
await() {
  what=$1 deadline=$(($(date +%s) + ${READY_SECONDS:-60}))
  shift
  until said=$("$@" 2>&1); do
    [ "$(date +%s)" -lt $deadline ] || fail "$host is not ready, so $what stops here: $said. $undo"
    sleep 0.5
  done
}

# systemd reads /etc/default/isthmus as lines of NAME=VALUE. As a script, it would run parts of a password.
check() {
  there "$(cat <<'END'
[ ! -e /etc/default/isthmus ] || while read -r line || [ -n "$line" ]; do
  name=${line%%=*} value=${line#*=}
  case $name in ('' | [0-9]* | *[!A-Za-z0-9_]*) continue ;; esac
  case $value in (\"*\" | \'*\') value=${value#?} && value=${value%?} ;; esac
  export "$name=$value"
done </etc/default/isthmus
cd /etc/isthmus/ && isthmus check -c appliance.yaml
END
  )"
}

# Installs the package, also over a newer one. It keeps the configuration, and restarts nothing.
package() {
  if architecture=$(there 'dpkg --print-architecture 2>/dev/null'); then
    pattern="isthmus_*_$architecture.deb" install='dpkg --force-confold --install'
  else
    architecture=$(there uname -m)
    pattern="isthmus-*.$architecture.rpm" install='rpm --upgrade --oldpackage --replacepkgs'
  fi
  case $architecture in *[!a-z0-9_]*) fail "$host names no valid architecture" ;; esac
  set -- "${PACKAGES:-.}"/$pattern
  [ -e "$1" ] || set -- "${PACKAGES:-dist}"/$pattern
  [ -e "$1" ] && [ $# = 1 ] || fail "$host needs $pattern; set PACKAGES to a folder with exactly one such file"
  there "file=\$(mktemp) && trap 'rm \$file' EXIT && cat >\$file && $install \$file >/dev/null" <"$1"
}

nats_server() {
  cp -R "$certificates/$host" "$files/leaf-tls"
  send /etc/nats/
  there 'chown -R nats /etc/nats/leaf-tls'
  each "$folder" '*.new' add_lines
}

# The files of two servers differ, at least in server_name, so each gets only the difference.
add_lines() {
  file=${1%.new}
  remote=$(quoted "/etc/nats/$file")
  there "cat $remote" >"$files/conf"
  diff -U2 -- "$folder/$file" "$folder/$1" >"$files/changes" || true
  change --reverse --dry-run >/dev/null && return
  change || fail "$host: /etc/nats/$file differs too much from $folder/$file; add the lines of $folder/$1 yourself"
  there "cp -p $remote $remote.orig && cat >$remote" <"$files/conf"
}

compare_file() {
  there "cmp -s - $(quoted "/etc/isthmus/$1")" <"$files/$1" ||
    printf 'install.sh: %s keeps its %s, which differs\n' "$host" "$1" >&2
}

# Installs the package, and the contents of $files in /etc/isthmus.
configure() {
  there 'test -d /usr/share/isthmus/' || package
  # The package's own configuration is replaced, unless it was edited.
  there '! cmp -s /usr/share/isthmus/appliance.yaml /etc/isthmus/appliance.yaml || { systemctl stop isthmus; rm /etc/isthmus/appliance.yaml; }'
  send /etc/isthmus/
}

start() {
  # Only new files: Isthmus takes a change of the owner for a new password.
  there 'find /etc/isthmus/ \( ! -perm -g=r -o -perm -o=r \) -exec chown root:isthmus {} + -exec chmod u=rwX,g=rX,o= {} +'
  check
  there 'systemctl enable --now isthmus'
}

sidecar() {
  if grep -q 'credentials: creds/' "$folder/appliance.yaml" && [ ! -d "$folder/creds" ]; then
    fail "$folder has no credentials; run sh $folder/users.sh ACCOUNT... first"
  fi
  cp -R "$folder/." "$files"
  cp -R "$certificates/$host" "$files/tls"
  cp "$certificates/password" "$files/tls"
  rm -f "$files/users.sh"
  configure
  each "$files" '*.creds' compare_file
  start
}

tunnel() {
  { cat "$folder/appliance.yaml" && printf 'server_name: "%s"\n' "$host"; } >"$files/appliance.yaml"
  if [ -d "$certificates/$host" ]; then
    cp -R "$certificates/$host" "$files/tls"
  elif [ -e "$folder/tls.sources" ] && ! there 'test -d /etc/nats/'; then
    fail "$host has no nats-server, so it needs a certificate of the gateways' CA; put $(cut -d ' ' -f 1 "$folder/tls.sources" | xargs) into $certificates/$host"
  fi
  configure
  compare_file appliance.yaml
  [ -d "$certificates/$host" ] || [ ! -e "$folder/tls.sources" ] || share_certificate
  start
  undo='No nats-server was changed; see isthmus status there.'
  await 'the installation' there isthmus healthcheck --ready
  echo "$host is ready"
}

# The user isthmus may not read the nats-server's key, so the host gets a copy.
share_certificate() {
  import_own
  while read -r name path; do
    copy=$(quoted "/etc/isthmus/tls/$name")
    there "umask 077 && mkdir -p /etc/isthmus/tls && cd /etc/nats/ && cp -- $(quoted "$path") $copy" </dev/null
  done <"$files/tunnel/tls.sources"
}

# Copies the host's /etc/nats to $files/nats. A link in the copy would lead to a file of this machine.
fetch() {
  mkdir "$files/nats"
  there 'tar -C /etc/nats/ -chf - .' | tar -C "$files/nats" --no-same-owner -xf -
  find "$files/nats" ! -type d \( ! -type f -o -name '*.new' \) -delete
}

# Turns a file of that copy into what it was before the switch.
restore() {
  patch --force --silent --unified --reverse --fuzz=1 "$files/nats/${1%.undo}" "$files/nats/$1" ||
    fail "$host: /etc/nats/${1%.undo} has changed too much; take back the changes in /etc/nats/$1 yourself, and delete it"
}

# Imports the host's own files into $files/tunnel, as they were before a switch.
import_own() {
  fetch
  each "$files/nats" '*.undo' restore
  said=$(sh "$folder/import.sh" "$files/nats" "$files/tunnel" 2>&1) || fail "$host: $said"
}

ask() { there "curl --fail --silent --show-error --insecure --max-time 5 $(quoted "$monitor/$1")"; }

# Prints the regions to which the host's nats-server is connected, one in a line.
regions() {
  ask gatewayz | awk -F '"' '/^  "/ { section = $2 } /^    "/ { name = $2 }
    section == "outbound_gateways" && /"cid": [1-9]/ { print name }'
}

is_connected() {
  ask healthz >/dev/null && regions >"$files/now" || return
  ! grep -vxFf "$files/now" "$files/regions" | sed 's/^/no gateway to /' | grep .
}

# After the restart of another server, JetStream may be electing a leader.
await_health() {
  undo="It stays as it is. If $monitor is not its monitoring port, set MONITOR"
  await "the $kind" ask healthz
  undo=
}

is_pending() { there "test -e $pending"; }

prepare_restart() {
  there "systemctl cat $(quoted "$unit")" >/dev/null ||
    fail "$host has no systemd unit $unit, so it stays as it is; set NATS_UNIT to that of its nats-server"
  is_pending || regions | there "cat >$pending"
}

restart() {
  there "cat $pending" >"$files/regions"
  there "systemctl restart $(quoted "$unit")" || fail "$host does not start; see journalctl -u $unit there. $undo"
  await 'the restart' is_connected
  there "rm $pending"
  echo "$host is ready"
}

is_switched() {
  found=$(there "find /etc/nats/ -name '*.undo'") || fail "$host: cannot read /etc/nats"
  [ -n "$found" ]
}

switch() {
  if ! is_switched; then
    check_switch
  elif ! is_pending; then
    echo "$host is switched already"
    return
  fi
  prepare_restart
  is_switched || each "$files/nats" '*.new' write_new
  undo="See isthmus status on the tunnels and run this command again, or go back with install.sh revert $host"
  restart
}

# Leaves the changed files in $files/nats.
check_switch() {
  await_health
  import_own
  cmp -s "$folder/appliance.yaml" "$files/tunnel/appliance.yaml" ||
    fail "$host needs other tunnels than $folder/appliance.yaml; is it of this region, with the same gateway port, login and regions?"
  regions | while IFS= read -r region; do
    sed -n 's/^ *- name: "\{0,1\}\([^"]*\).*/\1/p' "$folder/appliance.yaml" | grep -qxF -- "$region" ||
      fail "$host is connected to the region $region, which the tunnels lack; import again with $region=HOST,HOST"
  done
}

write_new() {
  remote=$(quoted "/etc/nats/${1%.new}")
  diff -U2 -- "$files/nats/${1%.new}" "$files/nats/$1" | there "umask 077 && cat >$remote.undo"
  there "cat >$remote" <"$files/nats/$1"
}

revert() {
  is_switched || is_pending || { echo "$host is not switched"; return; }
  fetch
  each "$files/nats" '*.undo' restore
  prepare_restart
  each "$files/nats" '*.undo' write_old
  restart
}

write_old() {
  remote=$(quoted "/etc/nats/${1%.undo}")
  there "cat >$remote && rm $remote.undo" <"$files/nats/${1%.undo}"
}

upgrade() {
  for other in "$@"; do
    [ "$other" = "$host" ] || ssh "root@$other" isthmus healthcheck --ready >/dev/null ||
      fail "$other is not ready, so $host stays as it is; see isthmus status there"
  done
  package
  undo='Correct that and run this command again, or run it with the old packages to go back.'
  check || fail "$host: the new version refuses the configuration, and the old one still runs. $undo"
  there 'systemctl restart isthmus' || fail "$host does not start; see journalctl -u isthmus there. $undo"
  await 'the upgrade' there isthmus healthcheck --ready
  echo "$host is ready: $(there isthmus --version)"
}

check_files() {
  [ -z "$(cd -- "$folder" && find . -name '*
*')" ] || fail "a name in $folder has a line break; remove that file"
  create="$(quoted "$(dirname "$0")/certificates.sh") --region REGION $(quoted "$certificates") $(quoted "$host")"
  [ -d "$certificates/$host" ] || fail "no certificate for $host; run $create"
  if [ ! -e "$certificates/$host/region.crt" ] && grep -rqF -- tls/region.crt "$folder"; then
    fail "the certificate of $host belongs to no region; delete $certificates/$host, and run $create"
  fi
}

check_tunnels() { [ -e "$folder/import.sh" ] || fail "$folder is not the folder that isthmus import --tunnel wrote"; }

undo= stopping=
for host in "$@"; do
  case $kind in
    nats-server) check_files; nats_server ;;
    sidecar) check_files; sidecar ;;
    tunnel) check_tunnels; tunnel ;;
    switch) check_tunnels; switch ;;
    revert) revert ;;
    restart) await_health; prepare_restart; restart ;;
    upgrade) upgrade "$@" ;;
    # All at once: a connection that moved to the next tunnel would break again.
    stop) there 'systemctl disable --now isthmus' & stopping="$stopping $!" ;;
    *) fail "$usage" ;;
  esac
  rm -rf "${files:?}"/*
done
for job in $stopping; do wait "$job"; done
