#!/bin/sh
# Installs what `isthmus import --sidecar` wrote, and upgrades it, by ssh as root; see docs/guide/sidecar.md:
#
#   install.sh nats-server FOLDER HOST...
#   install.sh sidecar FOLDER HOST...
#   install.sh upgrade HOST...
#
# nats-server: FOLDER is a copy of /etc/nats. Each host gets its certificate, as /etc/nats/leaf-tls, and the lines by which
# each FILE.new differs from FILE; its old file stays as FILE.orig. You restart the nats-servers.
#
# sidecar: each host gets the package unless it has one, and in /etc/isthmus the files of FOLDER and its
# certificate. Then Isthmus starts. A file that exists stays as it is, so a second run adds only new credentials.
#
# upgrade: name the servers of one region, the standby first. Each gets the package and is restarted while the others are
# ready. The script stops at the first one that is not ready again within $READY_SECONDS (default: 60).
#
# The certificates are those of certificates.sh, in the folder $CERTIFICATES (default: certificates). The .deb or .rpm is in
# the folder $PACKAGES (default: the working folder, or dist).
set -eu
usage='write install.sh nats-server|sidecar FOLDER HOST..., or install.sh upgrade HOST...'
kind=${1:?$usage}
shift
[ "$kind" = upgrade ] || { folder=${1:?$usage}; shift; }
: "${1:?$usage}"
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

compare_credentials() {
  there "cmp -s - $(quoted "/etc/isthmus/$1")" <"$files/$1" ||
    printf 'install.sh: %s keeps its %s, which differs\n' "$host" "$1" >&2
}

sidecar() {
  if grep -q 'credentials: creds/' "$folder/appliance.yaml" && [ ! -d "$folder/creds" ]; then
    fail "$folder has no credentials; run sh $folder/users.sh ACCOUNT... first"
  fi
  there 'test -d /usr/share/isthmus/' || package
  # The package's own configuration is replaced, unless it was edited.
  there '! cmp -s /usr/share/isthmus/appliance.yaml /etc/isthmus/appliance.yaml || { systemctl stop isthmus; rm /etc/isthmus/appliance.yaml; }'
  cp -R "$folder/." "$files"
  cp -R "$certificates/$host" "$files/tls"
  cp "$certificates/password" "$files/tls"
  rm -f "$files/users.sh"
  send /etc/isthmus/
  each "$files" '*.creds' compare_credentials
  # Only new files: Isthmus takes a change of the owner for a new password.
  there 'find /etc/isthmus/ \( ! -perm -g=r -o -perm -o=r \) -exec chown root:isthmus {} + -exec chmod u=rwX,g=rX,o= {} +'
  check
  there 'systemctl enable --now isthmus'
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
  deadline=$(($(date +%s) + ${READY_SECONDS:-60}))
  until said=$(there isthmus healthcheck --ready 2>&1); do
    [ "$(date +%s)" -lt $deadline ] || fail "$host is not ready, so the upgrade stops here: $said. $undo"
    sleep 1
  done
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

for host in "$@"; do
  [ "$kind" = upgrade ] || check_files
  case $kind in
    nats-server) nats_server ;;
    sidecar) sidecar ;;
    upgrade) upgrade "$@" ;;
    *) fail "$usage" ;;
  esac
  rm -rf "${files:?}"/*
done
