import HelixK3s
import HelixModel
import HelixSpec

extension SnapshotRestore {
  /// Where k3s finds the snapshot: flags count more than its config.
  private func origin(_ source: Source) -> String {
    guard source.isRemote else { return "--etcd-s3=false" }
    guard case .data(let folder) = part else { return "" }
    return "--etcd-s3-folder=\(shellQuoted(folder))"
  }

  /// Resets etcd to the data, by a copy of the config: k3s refuses it while that names a server.
  ///
  /// When it is done k3s says so, and ends with or without an error (pkg/cli/server/server.go,
  /// pkg/etcd/etcd.go).
  func reset(_ source: Source) -> String {
    // Data that k3s changes where it is can keep members of before (k3s issue 11992), and of a snapshot it
    // makes new data. A snapshot is etcd's file with its SHA-256 behind it (etcdctl/snapshot/v3_snapshot.go).
    let own =
      source.path == nil
      ? """
      snapshot=$unpacked
      cp --reflink=auto \(K3sPaths.etcdMember)/snap/db "$snapshot" || exit 1
      for byte in $(sha256sum <"$snapshot" | cut -c1-64 | sed 's/../& /g'); do
        printf "\\\\$(printf %03o "0x$byte")"
      done >"$unpacked.sum"
      cat "$unpacked.sum" >>"$snapshot" && rm "$unpacked.sum" || exit 1
      """ : ""
    let directory = SnapshotList.folder(of: cluster, on: source.server.host)
    return """
      if [ "$(cat \(Self.mark) 2>/dev/null)" = \(content) ]
      then echo 'an earlier run has restored it'; exit 0; fi
      umask 077
      # It holds secrets: under one name, what a run that was killed has left goes with the next.
      config=/run/helix-restore.yaml
      # Beside the data, as /run may be too small.
      unpacked=\(K3sPaths.database)/helix-snapshot
      trap 'rm -rf "$config" "$config.d" "$unpacked"' EXIT
      rm -rf "$config" "$config.d" "$unpacked"
      for file in \(K3sPaths.config) \(K3sPaths.configFolder)/*.yaml \(K3sPaths.configFolder)/*.yml; do
        [ -f "$file" ] || continue
        copy=$config
        [ "$file" = \(K3sPaths.config) ] || { mkdir -p "$config.d"; copy=$config.d/${file##*/}; }
        # Into a file of its own k3s would also write that it is done.
        grep -vE '^["'\\'']?(server|cluster-init|log|alsologtostderr|etcd-s3-config-secret)["'\\'']?[[:blank:]]*:' \\
          "$file" >"$copy" || true
      done
      # What stands in the unit and not in the config, as where the official installer wrote it.
      set -f
      set --
      skips=
      for word in $(systemctl show -p ExecStart k3s.service |
        sed -n 's/.*argv\\[\\]=[^ ]* server \\(.*\\) ; ignore_errors.*/\\1/p'); do
        case $word in
        --server | -s | --token | -t | --config | -c | --log | -l) skips=yes ;;
        --server=* | --token=* | --config=* | --log=* | --cluster-init*) ;;
        *) if [ -n "$skips" ]; then skips=; else set -- "$@" "$word"; fi ;;
        esac
      done
      set +f
      snapshot=\(shellQuoted(source.path ?? ""))
      directory=\(shellQuoted(directory))
      \(source.isRemote ? SnapshotDirectory.creation(of: directory) : "")
      # Of the service's environment, what S3 may need; the rest contradicts the reset.
      for file in /etc/default/k3s /etc/sysconfig/k3s \(K3sPaths.environment(.server)); do
        [ -f "$file" ] || continue
        while IFS= read -r line || [ -n "$line" ]; do
          case ${line%%=*} in HTTP_PROXY | HTTPS_PROXY | NO_PROXY | AWS_[A-Z_]*[A-Z]) ;; *) continue ;; esac
          case ${line%%=*} in *[!A-Z_]*) continue ;; esac
          value=${line#*=}
          case $value in \\"*\\" | "'"*"'") value=${value#?}; value=${value%?} ;; esac
          export "${line%%=*}=$value"
        done <"$file"
      done
      \(own)
      \(Self.restoreFunction)
      set -- "$@" --cluster-reset
      restore "$snapshot" "$@" \(origin(source)) || {
        # k3s has downloaded the archive, and looks for it at a wrong path (k3s issue 14526, from 4cc440f2c).
        [ -f "$directory/$snapshot" ] && case $snapshot/$said in
        *.zip/*'no such file or directory'*) restore "$directory/$snapshot" "$@" --etcd-s3=false ;;
        *) false ;;
        esac
      } || {
        echo 'k3s has not restored the data: mend what it says, and run the same command again.'
        echo 'The old data is kept on each server; docs/backup-and-restore.md has the way back to it.'
        exit 1
      } >&2
      printf '%s\\n' \(content) >\(Self.mark)
      """
  }

  /// `restore SNAPSHOT FLAG…` runs the reset and sets `said` to its output; a failure puts the old data back.
  ///
  /// Without server/token, k3s restores only with `--token` or K3S_TOKEN; `token-file` does not count (k3s
  /// pkg/cli/server/server.go, 03485632e).
  private static let restoreFunction = """
    restore() {
      from=$1 said=
      shift
      # Some releases look for a compressed one in the wrong folder (k3s issue 14526).
      case $from in /*.zip | /*.gz)
        gzip -dc <"$from" >"$unpacked" || return
        from=$unpacked ;;
      esac
      rm -f \(K3sPaths.database)/reset-flag
      olds=$(ls -d \(K3sPaths.etcd)-old-* 2>/dev/null) || true
      said=$(K3S_TOKEN=$(cat \(K3sPaths.token)) \(K3sPaths.binary) server --config "$config" "$@" \\
        --cluster-reset-restore-path="$from" 2>&1) || true
      printf '%s\\n' "$said" | tail -n 30
      case $said in *'restart without --cluster-reset'*) return 0 ;; esac
      # Half of the new data is none: the next try begins with the old.
      for old in \(K3sPaths.etcd)-old-*; do
        case " $(echo $olds) " in *" $old "*) continue ;; esac
        [ -d "$old" ] || continue
        [ ! -e \(K3sPaths.etcd) ] || mv \(K3sPaths.etcd) "\(K3sPaths.etcd)-failed-$(date +%s)" || exit
        mv "$old" \(K3sPaths.etcd) || exit
      done
      return 1
    }
    """
}
