#!/bin/sh
# Creates certificates for gateways and leaf nodes, for those who have no certificate authority of their own:
#
#   certificates.sh [--region REGION] FOLDER NAME[,HOST]... ...
#
# FOLDER/NAME gets tls.crt, tls.key and ca.crt, which are valid for the host NAME and each HOST for a year. To renew them,
# delete them and run the same command. Only the user who runs the command can read the files.
#
# The first run also creates the certificate authority, FOLDER/ca.crt and FOLDER/ca.key, and the gateways' password,
# FOLDER/password. All regions must use the same authority. Do not copy ca.key to servers: anyone with this key can create
# a certificate and join as a region. Let the first run finish before you start others in parallel.
#
# With --region, an intermediate authority of that region signs the certificates, and FOLDER/NAME also gets its region.crt.
# A server that trusts ca.crt accepts all regions; one that trusts region.crt accepts only its own. Keep
# FOLDER/REGION.ca.key as secret as ca.key.
#
# A host that keeps its key to itself sends a signing request. Save it as FOLDER/NAME/tls.csr: the certificate is then for
# that key, and only for the names of the command line.
set -euf
fail() { printf 'certificates.sh: %s\n' "$1" >&2; exit 1; }
# openssl reports its progress like its errors.
quietly() {
  said=$("$@" 2>&1) || fail "${names:-the authority} failed:
$said"
}
usage='write certificates.sh [--region REGION] FOLDER NAME[,HOST]...'
region=
if [ "${1:-}" = --region ]; then
  region=${2:?$usage}
  shift 2
fi
folder=${1:?$usage}
shift
# The names become paths, subjects, and lines of openssl's configuration.
case $region in -* | *[!A-Za-z0-9_-]*) fail "a region has only letters, digits, _ and -; $usage" ;; esac
for each in "$@"; do
  case $each in '' | [-.,]* | *[!A-Za-z0-9_.:*,-]*) fail "\"$each\" is no list of host names and addresses; $usage" ;; esac
done
umask 077
mkdir -p -- "$folder"
cd -- "$folder"
key="-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"

# authority FILE SUBJECT: creates FILE.crt and FILE.key, unless they exist.
authority() { [ -e "$1.key" ] || quietly openssl req -x509 $key -subj "$2" -days 3650 -keyout "$1.key" -out "$1.crt"; }

# sign AUTHORITY DAYS FILE EXTENSION...: turns $name/request into the certificate $name/FILE, for the key $name/public if that exists.
sign() {
  by=$1 days=$2 file=$3
  shift 3
  # While a CA is replaced, servers trust two with the same name, and tell them apart by this identifier.
  printf '%s\n' authorityKeyIdentifier=keyid "$@" >"$name/extensions"
  if [ -e "$name/public" ]; then set -- -force_pubkey "$name/public"; else set --; fi
  quietly openssl x509 -req -in "$name/request" -CA "$by.crt" -CAkey "$by.key" -set_serial "0x$(openssl rand -hex 16)" \
    -days "$days" -extfile "$name/extensions" -out "$name/$file" "$@"
  rm -f "$name/request" "$name/extensions" "$name/public"
}

authority ca /CN=Isthmus
signer=${region:+$region.}ca
authority "$signer" "/CN=Isthmus $region"
[ -e password ] || openssl rand -hex 20 >password
written=0
for names in "$@"; do
  name=${names%%,*}
  [ -s "$name/tls.crt" ] && continue
  mkdir -p "$name"
  alternatives=,DNS:localhost,IP:127.0.0.1
  [ ! -e "$name/tls.csr" ] || alternatives=
  for host in $(echo "$names" | tr , ' '); do
    case $host in
      *:*) alternatives=$alternatives,IP:$host ;;
      *[!0-9.]*) alternatives=$alternatives,DNS:$host ;;
      *) alternatives=$alternatives,IP:$host ;;
    esac
  done
  quietly openssl req $key -subj "/CN=$name" -keyout "$name/tls.key" -out "$name/request"
  # Only the public key is taken from a signing request, because its sender chose all else.
  if [ -e "$name/tls.csr" ]; then
    rm "$name/tls.key"
    quietly openssl req -in "$name/tls.csr" -noout -pubkey -out "$name/public"
  fi
  sign "$signer" 365 tls.crt "subjectAltName=${alternatives#,}" extendedKeyUsage=serverAuth,clientAuth
  cp ca.crt "$name/"
  written=$((written + 1))
  [ -n "$region" ] || continue
  # region.crt is self-signed. The chain in tls.crt has the same key, signed by ca.crt.
  cp "$signer.crt" "$name/region.crt"
  quietly openssl req -new -key "$signer.key" -subj "/CN=Isthmus $region" -out "$name/request"
  sign ca 3650 intermediate basicConstraints=critical,CA:TRUE,pathlen:0 keyUsage=keyCertSign subjectKeyIdentifier=hash
  cat "$name/intermediate" >>"$name/tls.crt"
  rm "$name/intermediate"
done
printf 'Host certificates in %s: %s written, %s already there\n' "$PWD" "$written" "$(($# - written))"
