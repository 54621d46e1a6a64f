# Prints the required files, and kernel parameters as NAME=VALUE, that the host lacks. None of them contains a space.

required=${required?}
for item in $required; do
  case $item in
  /*) [ -f "$item" ] ;;
  *) [ "$(cat "/proc/sys/$(echo "${item%=*}" | tr . /)")" = "${item#*=}" ] ;;
  esac || echo "missing $item"
done
