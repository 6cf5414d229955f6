# Written by `bun run generate` from src/cli; not to be edited.
# Into a folder of bash-completion as "isthmus", or: source isthmus.bash
# The names of files are neither split into words nor expanded.
_isthmus_files() {
  local name
  while IFS= read -r name; do COMPREPLY+=("$name"); done < <(compgen -f -- "$current")
}
_isthmus() {
  local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD-1]} words
  COMPREPLY=()
  case $previous in
    -c|--config|-P|--pid|--admin|--ports_file_dir|-l|--log|--nats-server|--nats-conf|--write|--certificates|-o|--output|--from|--html|--creds|--to-creds|--nkey|--to-nkey|--tlscert|--from-tlscert|--to-tlscert|--tlskey|--from-tlskey|--to-tlskey|--tlsca|--from-tlsca|--to-tlsca) _isthmus_files; return ;;
    -a|--net|--addr|-p|--port|-n|--name|--server_name|-m|--http_port|-ms|--https_port|--box|--pair|-sl|--signal|--log_size_limit) return ;;
  esac
  case ${COMP_WORDS[1]} in
    demo) words="--nats-server -h --help" ;;
    tunnel) words="run enable disable prepare --nats-conf --write -c --config --loopback-port -t --json -P --pid -m --http_port --admin -l --log -D --debug -h --help --unit --timeout --dry-run -y --yes" ;;
    status) words="--all --server --price --json --admin --box --pair --url -h --help" ;;
    dismiss) words="--json --admin --box --pair -h --help" ;;
    check) words="-c --config --json -h --help" ;;
    import) words="--sidecar --region --servers --certificates --pairs -o --output -h --help" ;;
    plan) words="-c --config --from --json --admin --box --pair -h --help" ;;
    explain) words="--reply --from --leaf --size --json --admin --box --pair --url -h --help" ;;
    healthcheck) words="--ready --any-rules --live --timeout --json --admin --box --pair --url -h --help" ;;
    traffic) words="--period --region --direction --account --verdict --sort --limit --all --server --price --watch --json --admin --box --pair --url -h --help" ;;
    tap) words="--account --subject --limit --rate --seconds --payload --json --admin --box --pair -h --help" ;;
    bench) words="--from --to --sweep --p99 --rate --max-rate --duration --max-duration --size --subjects --requests --subject --inbox-prefix --timeout --processes --monitor --json --html --user --to-user --password --to-password --token --to-token --creds --to-creds --nkey --to-nkey --jwt --to-jwt --seed --to-seed --tlscert --from-tlscert --to-tlscert --tlskey --from-tlskey --to-tlskey --tlsca --from-tlsca --to-tlsca --tlsfirst --from-tlsfirst --to-tlsfirst -h --help" ;;
    diag) words="-o --output --json --admin --box --pair --url -h --help" ;;
    reload) words="--json --admin --box --pair -h --help" ;;
    drain) words="--force --json --admin --box --pair -h --help" ;;
    kick) words="--json --admin --box --pair -h --help" ;;
    log-level) words="--json --admin --box --pair -h --help" ;;
    yield) words="--force --json --admin --box --pair -h --help" ;;
    *) words="-c --config -t -a --net --addr -p --port -n --name --server_name -P --pid -m --http_port -ms --https_port --admin --box --pair -sl --signal --ports_file_dir -l --log --log_size_limit -T --logtime -D --debug -V --trace -VV -DV -DVV -v --version -h --help"
      if [ "$COMP_CWORD" = 1 ]; then words="demo tunnel status dismiss check import plan explain healthcheck traffic tap bench diag reload drain kick log-level yield $words"; fi ;;
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
  if [ ${#COMPREPLY[@]} = 0 ]; then _isthmus_files; fi
}
complete -o filenames -F _isthmus isthmus
