#!/bin/sh
# Installs and updates sidecars on your servers. Run it on your own machine; it logs in to each HOST with ssh
# as root. See docs/operate/changes.md.
#
#   install.sh apply FOLDER HOST...    install the files of one region, or your later edits to them
#   install.sh upgrade HOST...         install a new version of Isthmus
#   install.sh stop HOST...            stop and disable Isthmus
#   install.sh rotate [1|2]            replace the certificates, the CA or the gateway password
#
# FOLDER is your copy of a nats-server's /etc/nats. `isthmus import` has added two things to it: the files for
# Isthmus, in FOLDER/sidecar, and a FILE.new for each file of the nats-servers that changes.
#
# apply
#   Name the hosts of one region, in any order. A host that is listed under `gateways` in appliance.yaml runs
#   Isthmus; write its name as it is written there. Any other host is a nats-server. A host can be both.
#   First the script checks all hosts and lists the files that differ. Then it updates one host at a time.
#   If a server fails with the new files, it gets its previous files back, and the script stops.
#
#   On a host of Isthmus, the script installs the package if it is missing. It replaces the content of
#   /etc/isthmus with your files and the host's certificate, and keeps the old content in .previous there.
#   The standby reloads first, then the active server. Stopped servers start last.
#
#   A nats-server keeps its own FILE. The script changes only the lines that have changed in FILE.new since
#   the last run, and keeps the old file as FILE.orig. It ignores your edits of files without .new.
#   The nats-servers reload before the sidecars, and get their certificates in /etc/nats/leaf-tls.
#   The first run does not reload them: restart them yourself afterwards. In a folder that not only root
#   can change, the script reads and writes as the user nats.
#
#   Write these options before the word apply:
#   --dry-run   Only check the hosts, list the files that differ, and try changed rules on the last hour.
#   --restart   Restart Isthmus instead of reloading it. Without this option, a change that needs a restart
#               is refused.
#
# upgrade
#   Name the Isthmus hosts of one region, the standby first. Each host gets the new package and restarts,
#   but only while the other hosts are ready.
#
# stop
#   Also removes what apply has copied into /etc/isthmus, with its keys and passwords.
#
# rotate
#   Updates the sidecars and nats-servers of all regions: each host that has a folder in $CERTIFICATES.
#   In round 1, the servers accept both the old and the new secrets. In round 2, they use the new secrets;
#   with a new CA, this restarts each sidecar. In round 3, they stop accepting the old secrets.
#   `rotate 1` and `rotate 2` stop after that round. It is always safe to run the command again.
#
# Environment variables, with their defaults:
#   $CERTIFICATES    The folder that certificates.sh wrote (certificates).
#   $PACKAGES        The folder with the .deb or .rpm file (the working folder, or else dist).
#   $READY_SECONDS   How long to wait for a server to become ready, before the script stops (60).
#   $NATS_UNIT       The systemd unit of the nats-servers (nats-server).
#   $MONITOR         The URL of a nats-server's monitoring port (http://127.0.0.1:8222). To check a reload,
#                    the script requests it with curl on the host of that server.
set -eu
usage='write one of these commands, which install.sh --help explains:
  install.sh [--dry-run] [--restart] apply FOLDER HOST...
  install.sh upgrade|stop HOST...
  install.sh rotate [1|2]'
# Removes control characters, with which a host could send commands to the terminal.
printable() { LC_ALL=C sed "s/$(printf '\302[\200-\237]')//g" | LC_ALL=C tr -d '\000-\010\013-\037\177'; }
fail() { printf 'install.sh: %s\n' "$*" | printable >&2; exit 1; }
is_dry=false may_restart=false
while :; do
  case ${1:-} in
    -h | --help) exec sed -n '2,/^set -eu/s/^# \{0,1\}//p' "$0" ;;
    --dry-run) is_dry=true ;;
    --restart) may_restart=true ;;
    *) break ;;
  esac
  shift
done
case ${1:-} in apply | upgrade | stop | rotate) ;; *) fail "$usage" ;; esac
action=$1
shift
for word; do case $word in -*) fail "write $word before $action" ;; esac; done
[ "$action" = apply ] || ! $is_dry || fail "$action has no --dry-run"
[ "$action" != apply ] || { [ $# != 0 ] || fail "$usage"; region_folder=$1; shift; }
[ "$action" = rotate ] || [ $# != 0 ] || fail "$usage"
monitor=${MONITOR:-http://127.0.0.1:8222}
unit=${NATS_UNIT:-nats-server}
certificates=${CERTIFICATES:-certificates}
umask 077
files=$(mktemp -d)
trap 'rm -r "$files"' EXIT

# shellcheck disable=SC2029 # The callers build the command on this machine, with `quoted`.
there() {
  ssh "root@$host" "$@" 2>"$files/.errors" && code=0 || code=$?
  [ ! -s "$files/.errors" ] || printable <"$files/.errors" >&2
  return "$code"
}
# holds there|guarded ...: whether that command succeeds on the host. Stops the script if ssh itself fails.
holds() {
  "$@" && return
  [ $? != 255 ] || fail "$host cannot be reached"
  return 1
}
# Prints each line of its argument behind the name of the host.
say() {
  printf '%s\n' "$1" | printable | while IFS= read -r line; do printf '%s: %s\n' "$host" "$line"; done
}
# Prints its argument as one word for the shell that ssh starts.
quoted() { printf "'%s'" "$(printf '%s\n' "$1" | sed "s/'/'\\\\''/g")"; }
# each FOLDER PATTERN COMMAND: runs the command with the path of each such file, relative to the folder.
each() {
  (cd -- "$1" && find . -type f -name "$2") | while IFS= read -r path; do "$3" "$path" </dev/null; done
}

# succeeds COMMAND...: repeats the command until it succeeds or the time is up. Leaves its output in $said.
succeeds() {
  deadline=$(($(date +%s) + ${READY_SECONDS:-60}))
  until said=$("$@" 2>&1); do
    [ "$(date +%s)" -lt $deadline ] || return 1
    sleep 0.5
  done
}

# await WHAT COMMAND...: fails with WHAT, the command's output, and $undo, unless the command succeeds in
# time.
await() {
  what=$1
  shift
  succeeds "$@" || fail "$host is not ready, so $what stops here: $said. $undo"
}

# Functions for the shell of a host. A folder's next files wait in its .new, and its last ones stay in
# .previous.
functions=$(cat <<'END'
set -e
umask 077
list() { (cd "$1" && shift && find . -name '.?*' -prune -o "$@" -print | sort); }
# differences FROM TO: names the files that a copy would add, change and remove. It shows no content.
differences() {
  list "$1" -type f | while IFS= read -r file; do
    if [ ! -e "$2/$file" ]; then what=added
    elif cmp -s "$1/$file" "$2/$file"; then continue
    else what=changed; fi
    printf '%-7s %s\n' $what "${file#./}"
  done
  list "$2" -type f | while IFS= read -r file; do
    [ -e "$1/$file" ] || printf 'removed %s\n' "${file#./}"
  done
}
# mirror FROM TO: touches only the files that differ, because Isthmus reads again each one that is touched.
mirror() {
  list "$1" -type d | while IFS= read -r each; do mkdir -p "$2/$each"; done
  differences "$1" "$2" | sort | while read -r what file; do
    if [ "$what" = removed ]; then rm "$2/$file"
    else cp "$1/$file" "$2/.part" && mv "$2/.part" "$2/$file"; fi
  done
}
replace() { rm -rf .previous && mirror . .previous && mirror .new .; }
# permit GROUP: only root may change the files, and that group may read them.
permit() {
  [ "$(id -u)" != 0 ] || find . -name '.?*' -prune -o \( ! -perm -g=r -o -perm -o=r \) \
    -exec chown "root:$1" {} + -exec chmod u=rwX,g=rX,o= {} +
}
END
)
variables=$(cat <<'END'
# systemd reads this file as lines of NAME=VALUE. As a script, it would run parts of a password.
[ ! -e /etc/default/isthmus ] || while read -r line || [ -n "$line" ]; do
  name=${line%%=*} value=${line#*=}
  case $name in ('' | [0-9]* | *[!A-Za-z0-9_]*) continue ;; esac
  case $value in (\"*\" | \'*\') value=${value#?} && value=${value%?} ;; esac
  export "$name=$value"
done </etc/default/isthmus
END
)
isthmus_folder=/etc/isthmus/ leaf_folder=/etc/nats/leaf-tls/

# Succeeds if only root can change where a path leads. It reads the output of `namei -l`, which has mode and
# owner of each folder and link on the way. A sticky folder such as /tmp protects the entries that exist.
# shellcheck disable=SC2016 # It is a program for awk.
is_of_root='/^[dl]/ && $2 != "root" { is_foreign = 1 }
/^d/ { is_closed = !/^d....w|^d.......w/; if (!is_closed && !/^d........t/) is_foreign = 1 }
END { exit is_foreign || !is_closed }'

# guarded PATH COMMAND: runs a command that uses this path of a nats-server, or files beside it. The user nats
# could put a link to any file into a folder that it can change, so there the command runs as that user.
guarded() {
  there "set -- sh -c $(quoted "$2")
[ \$(id -u) != 0 ] || namei -l $(quoted "$1") 2>/dev/null | awk $(quoted "$is_of_root") ||
  set -- setpriv --reuid nats --regid \"\$(id -g nats)\" --init-groups \"\$@\"
exec \"\$@\""
}

# within FOLDER COMMAND: runs the command in that folder of the host, with those functions. The service's
# variables are only for its own folder.
within() {
  set -- "$1" "$functions
mkdir -p $1 && cd $1 || exit
$2"
  if [ "$1" = $leaf_folder ]; then guarded "$@"; else there "$variables
$2"; fi
}

# send FROM FOLDER: copies a folder of this machine to FOLDER/.new of the host.
send() {
  tar -C "$1" -chf - . |
    within "$2" 'rm -rf .new && mkdir .new && tar -C .new --no-same-owner -xf - && chmod -R go= .new'
}

check() {
  said=$(within $isthmus_folder "cd ./${1:-} && isthmus check -c appliance.yaml") && is_valid=true ||
    is_valid=false
  [ -z "$said" ] || printf '%s\n' "$said" | printable
  $is_valid
}
admin() { there "isthmus $* --admin /run/isthmus/admin.sock"; }
is_running() { holds there 'test -S /run/isthmus/admin.sock'; }
is_ready() { admin healthcheck --ready $any_rules; }

# Prints what has changed, or why the server refuses. `isthmus reload` also fails if it has applied the
# changes and its switchover may have lost messages. That is no reason to leave a region half done, so the
# script fails only at its end.
reload_isthmus() {
  if said=$(admin reload 2>&1); then say "$said"; return; fi
  say "$said"
  [ "$(admin plan 2>&1)" = 'no changes' ] && has_loss=true
}

load_time() {
  there "curl --fail --silent --show-error --insecure --max-time 5 $(quoted "$monitor/varz")" |
    grep '"config_load_time"'
}
has_reloaded() { now=$(load_time) && [ "$now" != "$1" ]; }
require_monitor() {
  load_time >/dev/null ||
    fail "$host stays as it is, because a reload could not be checked; set MONITOR to its monitoring port"
}

# A signal has no result, but a nats-server that has accepted its files shows a new time.
reload_nats() {
  before=$(load_time) && there "systemctl kill --kill-who=main --signal=HUP $(quoted "$unit")" &&
    succeeds has_reloaded "$before" && say reloaded
}

# refuse_rotation FOLDER FILE...: one host cannot change these files alone, or it fails when it next connects.
refuse_rotation() {
  at=$1
  shift
  for name; do
    within "$at" "[ ! -e $name ] || cmp -s $name .new/$name" && continue
    within "$at" 'rm -r .new'
    fail "$host has another $name than $certificates. If yours is new, run install.sh rotate first"
  done
}

# Installs the package, also over a newer one. It keeps the configuration, and restarts nothing.
# shellcheck disable=SC2086 # $pattern is a glob.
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
  if [ ! -e "$1" ] || [ $# != 1 ]; then
    fail "$host needs $pattern; set PACKAGES to a folder with exactly one such file"
  fi
  there "file=\$(mktemp) && trap 'rm \$file' EXIT && cat >\$file && $install \$file >/dev/null" <"$1"
}

# Lists what differs on the host's nats-server, and adds the host to $changed_servers if anything does.
prepare_nats_server() {
  mkdir -p "$files/next/$host"
  each "$region_folder" '*.new' prepare_lines
  changes=$(cd "$files/next/$host" && find . -type f | sed 's|^\./|changed |')
  send "$certificates/$host" $leaf_folder
  refuse_rotation $leaf_folder region.crt
  changes=$(within $leaf_folder 'differences .new . | sed "s| \([^ ]*\)$| leaf-tls/\1|"; rm -r .new' &&
    printf '%s\n' "$changes")
  say "$(printf '%s\n' "${changes:-no file of the nats-server differs}" | grep .)"
  [ -n "$changes" ] || return 0
  changed_servers="$changed_servers $host"
  is_first_run || require_monitor
}

# Whether the nats-server has yet to get its certificate, or the first edits of its files.
is_first_run() {
  ! holds there "test -e ${leaf_folder}tls.crt" || {
    [ -n "$(find "$files/next/$host" -type f)" ] && ! holds there "find /etc/nats/ -name '*.installed' | grep -q ."
  }
}

# Sets $target to the path of a nats-server's file, and $remote to that path for the host's shell.
select_file() { target=/etc/nats/$1 && remote=$(quoted "$target"); }

# The files of two servers differ, at least in server_name, so each gets only the edits since the last run.
# FILE.installed on the host is the FILE.new of that run. FILE.before is the host's old file, and exists only
# until the server runs with the new one; so an interrupted run starts over. Writes the result to
# $files/next/HOST.
prepare_lines() {
  file=${1%.new}
  select_file "$file"
  holds guarded "$target" "test -w $remote" ||
    fail "$host: $target is missing, or the user nats may change its folder and not the file;" \
      'give both to root, or both to nats'
  guarded "$target" "cat $remote.before 2>/dev/null || cat $remote" >"$files/conf"
  holds guarded "$target" "cat $remote.installed 2>/dev/null" >"$files/base" ||
    cp -- "$region_folder/$file" "$files/base"
  cp -- "$region_folder/$1" "$files/edited"
  diff3 -m -E "$files/conf" "$files/base" "$files/edited" >"$files/merged" ||
    fail "$host: /etc/nats/$file differs too much. Make the changes of $region_folder/$1 there yourself," \
      "and load them. Then copy that file to /etc/nats/$file.installed there"
  if cmp -s "$files/conf" "$files/merged" && ! holds guarded "$target" "test -e $remote.before"; then return; fi
  mkdir -p "$(dirname "$files/next/$host/$file")"
  mv "$files/merged" "$files/next/$host/$file"
}

write_lines() {
  select_file "$1"
  guarded "$target" "{ [ -e $remote.before ] || cp -p $remote $remote.before; } &&
    cat >$remote" <"$files/next/$host/$1"
}
restore_lines() {
  select_file "$1"
  guarded "$target" "cat $remote.before >$remote && rm $remote.before"
}
record_lines() {
  select_file "${1%.new}"
  guarded "$target" "umask 077 && { [ ! -e $remote.before ] || mv $remote.before $remote.orig; } &&
    cat >$remote.installed" <"$region_folder/$1"
}

update_nats_servers() {
  for host in $servers; do
    case "$changed_servers " in *" $host "*) update_nats_server ;; esac
    each "$region_folder" '*.new' record_lines
  done
}

# A file that the server refuses must not stay: the server would run on, and fail at its next start.
update_nats_server() {
  if is_first_run; then is_first=true; else is_first=false; fi
  send "$certificates/$host" $leaf_folder
  within $leaf_folder 'replace && rm -r .new && permit nats'
  each "$files/next/$host" '*' write_lines
  if $is_first; then say 'restart the nats-server to open its leaf node listener'; return; fi
  if reload_nats; then return; fi
  within $leaf_folder 'mirror .previous . && permit nats'
  each "$files/next/$host" '*' restore_lines
  fail "$host did not reload, so it has its previous files again; see journalctl -u $unit there"
}

# Puts the files for the host's /etc/isthmus into its .new.
stage() {
  if grep -q 'credentials: creds/' "$folder/appliance.yaml" && [ ! -d "$folder/creds" ]; then
    fail "$folder has no credentials; run sh $folder/users.sh ACCOUNT... first"
  fi
  rm -f "$files/own/users.sh"
  $is_dry || : >"$certificates/$host/.sidecar"
  copy_secrets "$files/own/tls"
  send "$files/own" $isthmus_folder
  ! is_running || refuse_rotation $isthmus_folder tls/password tls/ca.crt tls/region.crt
}

copy_secrets() {
  mkdir -p "$1"
  cp -R "$certificates/$host/." "$1"
  for name in password other-password; do cp "$certificates/password" "$1/$name"; done
}

discard() { for host; do there 'rm -rf /etc/isthmus/.new' || true; done; }

# Checks the host's new files, shows the difference, and adds the host to $first, $active or $stopped.
prepare() {
  if ! holds there 'test -d /usr/share/isthmus/'; then
    say 'gets the package'
    ! $is_dry || return 0
    package
  fi
  rm -rf "${files:?}"/*
  cp -R "$folder/." "$files/own"
  stage
  check .new || fail "$host refuses the files of $folder, so nothing was changed"
  say "$(within $isthmus_folder 'differences .new .' | grep . || echo 'no file differs')"
  # A server with the package's own configuration forwards nothing yet, so it counts as stopped.
  if holds there 'cmp -s /usr/share/isthmus/appliance.yaml /etc/isthmus/appliance.yaml' || ! is_running; then
    stopped="$stopped $host"
    return
  fi
  # Silent if the old file cannot be read. The reload then names the keys, and refuses those that need a
  # restart.
  keys=$(within $isthmus_folder 'cmp -s appliance.yaml .new/appliance.yaml ||
    { cd .new && isthmus plan --from ../appliance.yaml -c appliance.yaml 2>/dev/null; }') || true
  [ -z "$keys" ] || say "$keys"
  case $keys in *'needs a restart'*)
    $may_restart || fail 'nothing was changed; to restart the servers, write --restart' ;;
  esac
  status=$(there 'systemctl show --value --property StatusText isthmus')
  case $status in active*) active="$active $host"; try_rules ;; *) first="$first $host" ;; esac
  case $status in *'not ready'*) ;; *) was_ready=true ;; esac
}

# Shows what changed rules would do to the traffic of the last hour, which only the active server has seen.
try_rules() {
  case $keys in *gateway.gateways*) ;; *) return 0 ;; esac
  # The trial follows the first empty line. The server reads the other files from its present folder.
  if said=$(admin plan -c ${isthmus_folder}.new/appliance.yaml 2>/dev/null) || [ -n "$said" ]; then
    said=$(printf '%s\n' "$said" | sed '1,/^$/d' | grep .) || return 0
    say "$said"
  else
    say 'no rule was tried: the running server cannot read the new appliance.yaml without its other files'
  fi
}

# require_others HOST...: fails unless these hosts are ready, apart from $host.
require_others() {
  changing=$host
  for host; do
    [ "$host" = "$changing" ] || is_ready >/dev/null ||
      fail "$host is not ready, so $changing stays as it is; see isthmus status there"
  done
  host=$changing
}

use_files() {
  if $may_restart; then there 'systemctl restart isthmus' && say restarted; else reload_isthmus; fi
}

# If no server was ready, as while the cluster is down, the change cannot be judged by readiness.
update() {
  # shellcheck disable=SC2086 # These are lists of hosts.
  ! $may_restart || ! $was_ready || require_others $first $active
  changes=$(within $isthmus_folder 'differences .new .')
  [ -z "$changes" ] || within $isthmus_folder 'replace && permit isthmus'
  if ! use_files; then
    why='refuses the change'
  elif $was_ready && ! succeeds is_ready; then
    why="is not ready ($said)"
  else
    return 0
  fi
  [ -n "$changes" ] || fail "$host $why; see isthmus status there"
  within $isthmus_folder 'mirror .previous . && permit isthmus'
  use_files || true
  fail "$host $why, so it has its previous files again. Changed so far:${updated:- no host}"
}

start() {
  # shellcheck disable=SC2016 # The host's shell expands it.
  within $isthmus_folder '[ -z "$(differences .new .)" ] || replace; permit isthmus'
  there 'systemctl enable isthmus && systemctl restart isthmus' ||
    fail "$host does not start; see journalctl -u isthmus there"
  # It is not awaited, because a new sidecar may have to wait for other regions to list it.
  say started
}

check_folder() {
  [ -e "$folder/appliance.yaml" ] || fail "$region_folder has no sidecar/appliance.yaml"
  [ -z "$(cd -- "$region_folder" && find . -name '*
*')" ] || fail "a name in $region_folder has a line break; remove that file"
  # The folder is a copy from a host, and a link in it leads to a file of this machine.
  link=$(cd -- "$region_folder" && find . -type l | head -n 1)
  [ -z "$link" ] || fail "$region_folder/${link#./} is a symbolic link; remove it, or replace it by a file"
  [ -z "$(cd -- "$folder" && find . -name ca.key -o -name '*.ca.key')" ] ||
    fail "$folder has the key of a CA, which each host would get; move it out of that folder"
}

# hosts_in gateways|leafnodes: prints the hosts of the URLs in that block of appliance.yaml.
hosts_in() {
  awk -v wanted="$1" '
    { sub(/(^| )#.*/, "") }
    /^[a-z]/ { block = /^leafnodes:/ ? "leafnodes" : "gateways" }
    block == wanted' "$folder/appliance.yaml" |
    grep -oE "[a-z]://[^\"', ]*" | sed -E 's|.*[/@]||; s/[]}]*$//; s/:[0-9]+$//; s/[][]//g'
}
is_listed() { hosts_in "$1" | grep -qixF -- "$host"; }

# A host of another region must not get this region's passwords. Its certificate has another region.crt.
check_region() {
  own=$certificates/$host/region.crt
  hosts_in leafnodes | while IFS= read -r listed; do
    other=$certificates/$listed/region.crt
    [ ! -e "$own" ] || [ ! -e "$other" ] || cmp -s -- "$own" "$other" ||
      fail "nothing was changed, because $host has a certificate of another region than $listed"
  done
}

# Adds the host to $hosts if it runs Isthmus, and to $servers if it has a nats-server to update.
assign_roles() {
  if is_listed gateways; then
    hosts="$hosts $host"
    is_listed leafnodes || return 0
  elif ! holds there 'test -d /etc/nats/'; then
    fail "$host is not listed under gateways in $folder/appliance.yaml, and has no /etc/nats"
  fi
  servers="$servers $host"
}

# The server that accepts a connection changes before the server that dials it. Sidecars dial their
# nats-servers, and a new host dials the running ones.
apply() {
  hosts='' servers='' changed_servers='' first='' active='' stopped='' updated=''
  was_ready=false folder=$region_folder/sidecar
  # The standby gets new rules before the active server.
  any_rules=--any-rules
  check_folder
  for host; do check_files; check_region; assign_roles; done
  trap 'discard $hosts; rm -r "$files"' EXIT
  for host in $hosts; do prepare; done
  for host in $servers; do prepare_nats_server; done
  ! $is_dry || return 0
  update_nats_servers
  for host in $first $active; do update; updated="$updated $host"; done
  for host in $stopped; do start; done
}

# One round of a rotation, for the shell of a host. The files keep their owners, and a repeated round changes
# nothing.
rounds=$(cat <<'END'
write() { [ ! -e "$2" ] || cmp -s "$1" "$2" || cat "$1" >"$2"; }
round1() {
  for file in ca.crt region.crt; do
    [ ! -e $file ] || ! grep -qvxFf $file .new/$file || cat .new/$file >>$file
  done
  cmp -s .new/password password || write .new/password other-password
}
round2() {
  cmp -s .new/password password || write password other-password
  for file in password tls.key tls.crt; do write .new/$file $file; done
}
round3() { for file in ca.crt region.crt other-password; do write .new/$file $file; done; }
END
)

# play ROUND FOLDER FROM: runs the round in that folder of the host, with the files of a folder of this
# machine.
play() {
  send "$3" "$2"
  within "$2" "$rounds
round$1
rm -r .new"
}

check_certificate() (
  cd -- "$certificates/$host" && cmp -s ca.crt "$1" &&
    [ "$(openssl x509 -in tls.crt -noout -pubkey)" = "$(openssl pkey -in tls.key -pubout)" ] || exit
  for file in ca.crt region.crt; do
    [ ! -e $file ] || openssl verify -CAfile $file -untrusted tls.crt tls.crt >/dev/null || exit
  done
)

# Checks the host's new files, and adds it to $sidecars, $servers, or both.
prepare_rotation() {
  # The key of a signing request stays on a host that is not ours.
  [ ! -e "$certificates/$host/tls.csr" ] || { say 'has its own key, so change it yourself'; return; }
  roles=$(there '[ ! -e /etc/isthmus/tls/password ] || echo sidecar
    [ ! -e /etc/nats/leaf-tls/tls.crt ] || echo server') ||
    fail "nothing was changed, because $host cannot be reached. If it is gone, delete $certificates/$host"
  [ -n "$roles" ] || { say 'is no sidecar or nats-server of install.sh, so change it yourself'; return; }
  : "${authority:=$(cd -- "$certificates/$host" && pwd)/ca.crt}"
  check_certificate "$authority" ||
    fail "nothing was changed," \
      "because $certificates/$host has no valid certificate and key from the CA of the other hosts"
  case $roles in *server) require_monitor; servers="$servers $host" ;; esac
  case $roles in sidecar*) sidecars="$sidecars $host" ;; *) return 0 ;; esac
  # Any host can say that it is a sidecar, and would then get the gateway password.
  [ -e "$certificates/$host/.sidecar" ] ||
    fail "nothing was changed, because $host has the files of a sidecar, which apply has not installed." \
      "If it is one, create the file $certificates/$host/.sidecar"
  there '! grep -q tls/password /etc/isthmus/appliance.yaml ||
    grep -q tls/other-password /etc/isthmus/appliance.yaml' ||
    fail "nothing was changed, because $host cannot accept two passwords;" \
      "add other_password_file: tls/other-password"
  copy_secrets "$files/$host/tls"
  send "$files/$host" $isthmus_folder
  said=$(within $isthmus_folder 'mkdir .new/.all && mirror . .new/.all && cp .new/tls/* .new/.all/tls/ &&
    cd .new/.all && isthmus check -c appliance.yaml' 2>&1) ||
    { discard "$host"; fail "nothing was changed: $host: $said"; }
  discard "$host"
}

trusts_other() {
  for name in ca.crt region.crt; do
    [ ! -e "$files/$host/tls/$name" ] ||
      there "cmp -s - /etc/isthmus/tls/$name" <"$files/$host/tls/$name" || return 0
  done
  return 1
}

rotate_sidecar() {
  play "$1" ${isthmus_folder}tls/ "$files/$host/tls"
  is_running || return 0
  if [ "$1" = 2 ] && trusts_other; then
    # Open connections prove nothing about a new CA, and round 3 would close them without a switchover.
    there 'systemctl restart isthmus' || fail "$host does not start; see journalctl -u isthmus there. $undo"
    await 'the rotation' is_ready
    say restarted
  else
    reload_isthmus || fail "$host refuses the new files. $undo"
  fi
}

rotate() {
  case ${1:-} in '' | 1 | 2) ;; *) fail "$usage" ;; esac
  [ -d "$certificates" ] || fail "there is no folder $certificates"
  sidecars='' servers='' undo='Correct that, and run this command again.'
  for path in "$certificates"/*/; do host=$(basename "$path"); prepare_rotation; done
  for round in $(seq "${1:-3}"); do
    echo "Round $round of 3"
    for host in $servers; do
      play "$round" $leaf_folder "$certificates/$host"
      reload_nats || fail "$host did not reload; see journalctl -u $unit there. $undo"
    done
    for host in $sidecars; do rotate_sidecar "$round"; done
  done
}

upgrade() {
  require_others "$@"
  package
  undo='Correct that and run this command again, or run it with the old packages to go back.'
  check || fail "$host: the new version refuses the configuration, and the old one still runs. $undo"
  there 'systemctl restart isthmus' || fail "$host does not start; see journalctl -u isthmus there. $undo"
  await 'the upgrade' is_ready
  echo "$host is ready: $(there isthmus --version)" | printable
}

# Only apply creates .previous. Without that folder the keys may be the only copies, so they stay.
stop() {
  there 'systemctl disable --now isthmus'
  holds there "test -d $isthmus_folder.previous" || return 0
  within $isthmus_folder 'find . -mindepth 1 -delete && cp /usr/share/isthmus/appliance.yaml . &&
    permit isthmus'
}

check_files() {
  create="$(quoted "$(dirname "$0")/certificates.sh") --region REGION"
  create="$create $(quoted "$certificates") $(quoted "$host")"
  [ -d "$certificates/$host" ] || fail "no certificate for $host; run $create"
  if [ ! -e "$certificates/$host/region.crt" ] && grep -rqF -- tls/region.crt "$region_folder"; then
    fail "the certificate of $host belongs to no region; delete $certificates/$host, and run $create"
  fi
}

undo='' any_rules='' has_loss=false
case $action in
  apply) apply "$@" ;;
  rotate) rotate "$@" ;;
  upgrade) for host; do upgrade "$@"; done ;;
  stop) for host; do stop; done ;;
esac
! $has_loss || fail 'all hosts are done, but messages may be lost, as said above'
