import Testing

extension Lab {
  /// Installs version 1.0 of a package whose name predicts a reboot, and adds version 2.0 to the node's repository.
  ///
  /// Installing version 2.0 runs `work`.
  func publishUpdate(on node: String, _ work: String) throws {
    let made = try inside(
      node,
      """
      set -e
      make() {
        folder=$(mktemp -d)
        chmod 755 "$folder"
        mkdir "$folder/DEBIAN"
        printf 'Package: linux-firmware-lab\\nVersion: %s\\nArchitecture: all\\n' "$1" >"$folder/DEBIAN/control"
        printf 'Maintainer: lab <lab@example.org>\\nDescription: of the lab\\n' >>"$folder/DEBIAN/control"
        printf '#!/bin/sh\\nset -e\\n%s\\n' "$2" >"$folder/DEBIAN/postinst"
        chmod 755 "$folder/DEBIAN/postinst"
        dpkg-deb --build "$folder" "$3"
      }
      make 1.0 true /tmp/linux-firmware-lab.deb
      dpkg -i /tmp/linux-firmware-lab.deb
      make 2.0 'echo done >>/var/tmp/updates; \(work)' /srv/packages/linux-firmware-lab_2.0_all.deb
      cd /srv/packages
      { dpkg-deb --field linux-firmware-lab_2.0_all.deb
        printf 'Filename: ./linux-firmware-lab_2.0_all.deb\\nSize: %s\\nSHA256: %s\\n\\n' \
          "$(stat -c %s linux-firmware-lab_2.0_all.deb)" "$(sha256sum linux-firmware-lab_2.0_all.deb | cut -d' ' -f1)"
      } >>Packages
      apt-get update
      """)
    try #require(made.status == 0, "\(made.all)")
  }

  func bootID(_ node: String) throws -> String {
    try inside(node, "cat /proc/sys/kernel/random/boot_id").output
  }

  func updateVersion(on node: String) throws -> String {
    try inside(node, "dpkg-query -W -f '${Version}' linux-firmware-lab").output
  }

  /// How often the newer package was installed.
  func updateCount(on node: String) throws -> Int {
    try inside(node, "cat /var/tmp/updates 2>/dev/null || true").output
      .split(separator: "\n").count
  }
}
