# Prints the free disk space, the mounts, the memory and the cgroups of a machine.
#
# The input is `df -Pk` of k3s's data directory and of its binary's directory. `part` is the size of a partial upload
# of the binary, in bytes.
{ size[NR] = $2; free[NR] = $4; at[NR] = $6 }
END {
  while ((getline < "/proc/self/mounts") > 0) {
    closed[$2] = $4 ~ /^ro(,|$)/
    noexec[$2] = $4 ~ /,noexec(,|$)/
  }
  if (NR == 3) { print "free-data", free[2]; printf "free-binary %.0f\n", free[3] + part / 1024 }
  if (NR == 3) { print "size-data", size[2]; print "mount-data", at[2]; print "mount-binary", at[3] }
  if (noexec[at[2]]) print "noexec-data"
  if (noexec[at[3]]) print "noexec-binary"
  if (closed[at[2]]) print "read-only-data"
  if (closed[at[3]]) print "read-only-binary"
  while ((getline < "/proc/meminfo") > 0) {
    if ($1 == "MemTotal:") print "memory", $2
    if ($1 == "SwapTotal:" && $2 > 0) print "swap"
  }
  if ((getline line < "/sys/fs/cgroup/cgroup.controllers") > 0)
    memory = index(" " line " ", " memory ")
  else print "cgroup-v1"
  while (!memory && (getline < "/proc/cgroups") > 0) memory = $1 == "memory" && $4 == 1
  if (memory) print "memory-controller"
}
