# Transfers etcd's leadership to another voting member, if this server has it.

. etcd-members.sh
. etcd-leadership.sh

helix_transfer_leadership
