# The entry of `disable`.
helix_component=${helix_component?}

. data-dir.sh

# `helix_component_manifests -L|-H` prints the manifests that the entry selects: by their name without the extension,
# or by their directory (k3s v1.29.4 and v1.36 pkg/deploy/controller.go, `shouldDisableFile`). The option is that of
# find: k3s follows links to directories, but does not delete the files there.
helix_component_manifests() (
  cd "$helix_data/server/manifests" 2>/dev/null || exit 0
  find "$1" . ! -type d | while IFS= read -r file; do
    case $file in *.[Yy][Aa][Mm][Ll] | *.[Yy][Mm][Ll] | *.[Jj][Ss][Oo][Nn]) ;; *) continue ;; esac
    name=${file##*/}
    case $file in "./$helix_component"/*) name=$helix_component. ;; esac
    [ "${name%.*}" != "$helix_component" ] || printf '%s\n' "$PWD/${file#./}"
  done
)
