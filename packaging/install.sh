#!/bin/sh
# Installs what `isthmus import --sidecar` wrote, by ssh as root; see docs/guide/sidecar.md:
#
#   packaging/install.sh nats-server FOLDER HOST...
#   packaging/install.sh sidecar FOLDER HOST...
#
# nats-server: FOLDER is a copy of /etc/nats. Each host gets its certificate, as /etc/nats/leaf-tls, and the lines by which
# each FILE.new differs from FILE; its old file stays as FILE.orig. You restart the nats-servers.
#
# sidecar: each host gets the executable, a user and a service of systemd, and in /etc/isthmus the files of FOLDER and its
# certificate. Then Isthmus starts. A file that exists stays as it is, so a second run adds only new credentials.
#
# The certificates are those of certificates.sh, in the folder $CERTIFICATES (default: certificates).
set -eu
usage='write install.sh nats-server|sidecar FOLDER HOST...'
kind=${1:?$usage} folder=${2:?$usage}
: "${3:?$usage}"
shift 2
certificates=${CERTIFICATES:-certificates}
root=$(cd "$(dirname "$0")/.." && pwd)
umask 077
files=$(mktemp -d)
trap 'rm -r "$files"' EXIT

fail() { echo "install.sh: $1" >&2; exit 1; }
there() { ssh "root@$host" "$@"; }
# Copies the contents of $files into a folder of the host.
send() { (cd "$files" && tar -cf - -- *) | there "tar -C $1 --skip-old-files --no-same-owner -xf -"; }
change() { patch --force --silent --fuzz=1 "$@" "$files/conf" "$files/changes"; }

nats_server() {
  cp -R "$certificates/$host" "$files/leaf-tls"
  send /etc/nats/
  there 'chown -R nats /etc/nats/leaf-tls'
  # The files of two servers differ, at least in server_name, so each gets only the difference.
  for new in $(cd "$folder" && find . -name '*.new'); do
    file=${new%.new}
    there "cat /etc/nats/$file" >"$files/conf"
    diff -U2 "$folder/$file" "$folder/$new" >"$files/changes" || true
    change --reverse --dry-run >/dev/null && continue
    change || fail "$host: /etc/nats/$file differs too much from $folder/$file; add the lines of $folder/$new yourself"
    there "cp -p /etc/nats/$file /etc/nats/$file.orig && cat >/etc/nats/$file" <"$files/conf"
  done
}

sidecar() {
  if grep -q 'credentials: creds/' "$folder/appliance.yaml" && [ ! -d "$folder/creds" ]; then
    fail "$folder has no credentials; run sh $folder/users.sh ACCOUNT... first"
  fi
  case $(there uname -m) in aarch64) platform=linux-arm64 ;; *) platform=linux-amd64 ;; esac
  there 'test -e /usr/local/bin/isthmus' || scp "$root/dist/isthmus-$platform" "root@$host:/usr/local/bin/isthmus"
  there 'test -e /etc/systemd/system/isthmus.service' || scp "$root/packaging/isthmus.service" "root@$host:/etc/systemd/system/"
  there 'id isthmus >/dev/null 2>&1 || useradd --system --user-group --no-create-home --shell /usr/sbin/nologin isthmus'
  there 'mkdir -p /etc/isthmus/'
  cp -R "$folder/." "$files"
  cp -R "$certificates/$host" "$files/tls"
  cp "$certificates/password" "$files/tls"
  rm -f "$files/users.sh"
  send /etc/isthmus/
  for file in $(cd "$files" && find . -name '*.creds'); do
    there "cmp -s - /etc/isthmus/$file" <"$files/$file" || echo "install.sh: $host keeps its $file, which differs" >&2
  done
  # Only new files: Isthmus takes a change of the owner for a new password.
  there 'find /etc/isthmus/ \( ! -perm -g=r -o -perm -o=r \) -exec chown root:isthmus {} + -exec chmod u=rwX,g=rX,o= {} +'
  there 'set -a; [ ! -e /etc/default/isthmus ] || . /etc/default/isthmus; cd /etc/isthmus/ && isthmus check -c appliance.yaml'
  there 'systemctl enable --now isthmus'
}

for host in "$@"; do
  [ -d "$certificates/$host" ] || fail "no certificate for $host; run packaging/certificates.sh $certificates $host"
  case $kind in
    nats-server) nats_server ;;
    sidecar) sidecar ;;
    *) fail "$usage" ;;
  esac
  rm -r "${files:?}"/*
done
