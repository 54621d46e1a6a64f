"""The treatment of terminated instances that moto's Auto Scaling lacks, patched into moto's server."""

from moto.autoscaling.exceptions import ValidationError
from moto.autoscaling.models import AutoScalingBackend
from moto.ec2.models.instances import Instance


def notify(backend, names, *, _moto=AutoScalingBackend.notify_terminate_instances):
    """Keep a terminated instance in a group that has ReplaceUnhealthy suspended.

    Amazon EC2 Auto Scaling User Guide, "How suspended processes affect other processes".
    """
    kept = set()
    for group in backend.autoscaling_groups.values():
        if any(one["ProcessName"] == "ReplaceUnhealthy" for one in group.suspended_processes):
            for member in group.instance_states:
                if member.instance.id in names:
                    member.health_status = "Unhealthy"
                    kept.add(member.instance.id)
    _moto(backend, [name for name in names if name not in kept])


def terminate_member(
    backend, name, should_decrement, *, _moto=AutoScalingBackend.terminate_instance
):
    """Refuse an instance of no group, and a size below the group's minimum."""
    for group in backend.autoscaling_groups.values():
        if any(member.instance.id == name for member in group.instance_states):
            if should_decrement and group.desired_capacity <= int(group.min_size):
                raise ValidationError("The group would be smaller than its minimum size")
            return _moto(backend, name, should_decrement)
    raise ValidationError(
        f"Instance Id not found - No managed instance found for instance ID: {name}"
    )


def terminate(instance, *, _moto=Instance.terminate):
    """Be idempotent (botocore, TerminateInstances)."""
    return instance._state if instance._state.name == "terminated" else _moto(instance)


def install() -> None:
    """Patch moto."""
    AutoScalingBackend.notify_terminate_instances = notify
    AutoScalingBackend.terminate_instance = terminate_member
    Instance.terminate = terminate
