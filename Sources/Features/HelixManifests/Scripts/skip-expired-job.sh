# Exits successfully if a Job is recorded as complete and no longer exists. It precedes each script for that Job.

# The jsonpath of the Job's entry in the phase record, and its value after the Job has completed.
completion_path=${completion_path?}
completion=${completion?}

. kubectl.sh
. object.sh # from the caller
. phase-record.sh

helix_recorded=$(helix_read_record "$completion_path") || exit 1
if [ "$helix_recorded" = "$completion" ]; then
  helix_object_exists || exit 0
fi
