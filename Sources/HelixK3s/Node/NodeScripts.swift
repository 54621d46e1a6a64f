import HelixModel
package import HelixPlan
package import HelixSpec

/// The systemd unit and the scripts beside k3s, laid out as the official installer lays them out.
package enum NodeScripts {
  static func unit(_ role: K3sNodeRole) -> String {
    """
    # \(GeneratedFile.mark); settings belong into \(K3sPaths.config)
    [Unit]
    Description=k3s \(role.rawValue)
    Documentation=https://k3s.io
    Wants=network-online.target
    After=network-online.target

    [Service]
    Type=notify
    User=root
    EnvironmentFile=-/etc/default/%N
    EnvironmentFile=-/etc/sysconfig/%N
    EnvironmentFile=-\(K3sPaths.environment(role))
    KillMode=process
    Delegate=yes
    LimitNOFILE=1048576
    LimitNPROC=infinity
    LimitCORE=infinity
    TasksMax=infinity
    TimeoutStartSec=0
    Restart=always
    RestartSec=5s
    ExecStartPre=-/sbin/modprobe br_netfilter
    ExecStartPre=-/sbin/modprobe overlay
    ExecStart=\(K3sPaths.binary) \(role.rawValue)

    [Install]
    WantedBy=multi-user.target

    """
  }

  /// Ends k3s and everything it started, and takes its networks and mounts down; data stays.
  static let kill = """
    #!/bin/sh
    # Stops k3s and all its containers; \(GeneratedFile.mark)
    [ "$(id -u)" -eq 0 ] || exec sudo "$0" "$@"

    for unit in k3s k3s-agent; do
      systemctl stop "$unit.service" 2>/dev/null
    done

    # Containers outlive k3s by design: end each shim with all that runs below it.
    descendants() {
      for child in $(cat "/proc/$1/task/$1/children" 2>/dev/null); do
        echo "$child"
        descendants "$child"
      done
    }
    for process in /proc/[0-9]*; do
      case $(tr '\\0' ' ' <"$process/cmdline" 2>/dev/null) in
      \(K3sPaths.data)/data/*/bin/containerd-shim*)
        shim=${process#/proc/}
        for pid in $(descendants "$shim") "$shim"; do kill -9 "$pid" 2>/dev/null; done ;;
      esac
    done

    # Innermost mounts first; another one may be below, so nothing is deleted recursively.
    awk '{ print $2 }' /proc/self/mounts | sort -r | sed 's/\\\\/&0/g' | while read -r place; do
      case $place in
      /run/k3s/* | /var/lib/kubelet/pods/* | /var/lib/kubelet/plugins/* | /run/netns/cni-* | \\
        \(K3sPaths.data)/agent/containerd/tmpmounts/* | \(K3sPaths.data)/agent/containerd/*/snapshots/*/fs)
        place=$(printf %b "$place")
        umount "$place" && { rmdir "$place" || rm -f "$place"; } 2>/dev/null ;;
      esac
    done

    # k3s bundles ip and iptables for hosts that have none.
    for bin in \(K3sPaths.data)/data/*/bin; do PATH=$PATH:$bin:$bin/aux; done
    if command -v ip >/dev/null 2>&1; then
      for name in $(ls /run/netns 2>/dev/null | grep '^cni-'); do ip netns delete "$name"; done
      for link in cni0 flannel.1 flannel-v6.1 flannel-wg flannel-wg-v6 kube-ipvs0; do
        ip link delete "$link" 2>/dev/null
      done
    fi
    \(mountsBelow)
    [ -n "$(mounts_below \(cni))" ] || rm -rf \(cni)

    for tables in iptables ip6tables; do
      command -v "$tables-save" >/dev/null 2>&1 || continue
      "$tables-save" | grep -v -e KUBE- -e CNI- -e flannel -e FLANNEL | "$tables-restore"
    done

    """

  /// How people are told to take k3s off a host, and what is lost with it.
  package static func uninstalling(_ role: K3sNodeRole) -> String {
    let data =
      role == .server
      ? "the cluster's data, the snapshots and the local volumes" : "the local volumes"
    return
      "run \(K3sPaths.uninstallScript(role)) there, which deletes \(data) on it: save them first"
  }

  /// Stops k3s and its containers where a kill script is installed.
  ///
  /// The installed script may be an older one or the official one, which delete the contents of a volume
  /// that is mounted twice at one path.
  package static let killing = """
    [ ! -x \(K3sPaths.killScript) ] || sh -s >/dev/null 2>&1 <<'HELIX_KILL' || true
    \(kill)
    HELIX_KILL
    """

  /// The directories that an uninstall script deletes.
  private static let directories =
    "/etc/rancher/k3s /etc/rancher/node /run/k3s /run/flannel \(K3sPaths.data) /var/lib/kubelet"
  /// The directory that a kill script deletes.
  private static let cni = "/var/lib/cni/"

  /// `mounts_below DIRECTORY…` prints the mount points that `rm -r` would enter.
  ///
  /// A directory that is itself a mount does not count: that is a disk for k3s, or the kubelet's own bind
  /// mount. `rm --one-file-system` is no substitute, since it enters a bind mount of the same file system.
  private static let mountsBelow = """
    mounts_below() {
      for top; do
        parent=$(readlink -f "${top%/*}") || continue
        top=$parent/${top##*/}
        top=${top%/}/ awk '{ gsub(/\\\\040/, " ", $2) } index($2, ENVIRON["top"]) == 1 { print $2 }' /proc/self/mounts
      done
    }
    """

  private static let stillMounted = 78

  /// Exits before anything is deleted if that would include the contents of a mount.
  private static let refusingMounts = """
    \(mountsBelow)
    mounted=$(mounts_below \(directories) \(cni))
    if [ -n "$mounted" ]; then
      printf '%s\\n' 'unmount these first, or their contents would be deleted:' "$mounted" >&2
      exit \(stillMounted)
    fi
    """

  /// Runs the script that is there: the official installer's removes more than ours.
  package static func uninstallation(_ role: K3sNodeRole) -> Instruction {
    let script = """
      \(killing)
      \(refusingMounts)
      if [ -x \(K3sPaths.uninstallScript(role)) ]; then \(K3sPaths.uninstallScript(role))
      else
      sh -s <<'HELIX_UNINSTALL'
      \(uninstall(role))
      HELIX_UNINSTALL
      fi
      # Who gets the machine next must not learn the cluster's tokens.
      rm -f \(K3sPaths.trial) \(K3sPaths.trial).lock \(K3sPaths.takenBack) \(K3sPaths.next(K3sPaths.binary)) \(K3sPaths.keptTokens) \(K3sPaths.keptTokens).key \(K3sPaths.authorities)
      \(SiteCheckFiles.removal)
      \(SharedAddress.removal)
      """
    let refusal = Diagnostic(
      "k3s was stopped but not uninstalled",
      reason: "the contents of a mount below its directories would be deleted",
      remedy: "unmount the listed paths on the host, then run the same command again; for"
        + " reset, add --no-snapshot, since its first run has saved the last snapshot")
    return .launch(
      BackgroundScript(
        "uninstall k3s", script: script, timeout: 600, failures: [stillMounted: refusal]))
  }

  /// Takes k3s off a host, its data included.
  static func uninstall(_ role: K3sNodeRole) -> String {
    let other: K3sNodeRole = role == .server ? .agent : .server
    return """
      #!/bin/sh
      # Removes k3s and all its data from this host; \(GeneratedFile.mark)
      [ "$(id -u)" -eq 0 ] || exec sudo "$0" "$@"

      [ ! -x \(K3sPaths.killScript) ] || \(K3sPaths.killScript)
      \(refusingMounts)
      systemctl disable \(role.service).service 2>/dev/null
      rm -f \(K3sPaths.unit(role)) \(K3sPaths.environment(role))
      systemctl daemon-reload
      systemctl reset-failed \(role.service).service 2>/dev/null

      if [ -e \(K3sPaths.unit(other)) ]; then
        echo "\(other.service) is still installed, so its files are kept" >&2
        rm -f \(K3sPaths.uninstallScript(role))
        exit 0
      fi
      for name in \(InstalledUnit.commands.joined(separator: " ")); do
        link=/usr/local/bin/$name
        case $(readlink "$link") in k3s | \(K3sPaths.binary)) rm -f "$link" ;; esac
      done
      rm -rf \(directories)
      rm -f \(K3sPaths.binary) \(K3sPaths.previousBinary) \(K3sPaths.killScript)
      rm -f \(K3sPaths.uninstallScript(role))

      """
  }
}
