#!/bin/sh
# Creates certificates for gateways and leaf nodes, for those who have no certificate authority of their own:
#
#   certificates.sh FOLDER NAME[,HOST]... ...
#
# FOLDER/NAME gets tls.crt, tls.key and ca.crt, which are valid for the host NAME and each HOST for a year. To renew them,
# delete them and run the same command. The authority, FOLDER/ca.crt and FOLDER/ca.key, is created once: all regions need
# the same one. With ca.key, anybody can create a certificate and join as a region: do not copy this file to servers. Only
# the user who runs the command can read the files. FOLDER/password, also created once, is for the login of gateways.
set -eu
# openssl reports its progress like its errors.
quietly() {
  said=$("$@" 2>&1) || { printf 'certificates.sh: %s failed:\n%s\n' "${names:-the authority}" "$said" >&2; exit 1; }
}
folder=${1:?write certificates.sh FOLDER NAME[,HOST]...}
shift
umask 077
mkdir -p "$folder"
cd "$folder"
key="-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
[ -e ca.key ] || quietly openssl req -x509 $key -subj "/CN=Isthmus" -days 3650 -keyout ca.key -out ca.crt
[ -e password ] || openssl rand -hex 20 >password
for names in "$@"; do
  name=${names%%,*}
  [ -s "$name/tls.crt" ] && continue
  mkdir -p "$name"
  alternatives=DNS:localhost,IP:127.0.0.1
  for host in $(echo "$names" | tr , ' '); do
    case $host in
      *:*) alternatives=$alternatives,IP:$host ;;
      *[!0-9.]*) alternatives=$alternatives,DNS:$host ;;
      *) alternatives=$alternatives,IP:$host ;;
    esac
  done
  printf 'subjectAltName=%s\nextendedKeyUsage=serverAuth,clientAuth\n' "$alternatives" >"$name/extensions"
  quietly openssl req $key -subj "/CN=$name" -keyout "$name/tls.key" -out "$name/request"
  quietly openssl x509 -req -in "$name/request" -CA ca.crt -CAkey ca.key -CAcreateserial -days 365 \
    -extfile "$name/extensions" -out "$name/tls.crt"
  cp ca.crt "$name/"
  rm "$name/request" "$name/extensions"
done
