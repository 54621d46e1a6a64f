"""Refusals of EventBridge Scheduler. Each function replaces moto's response to the operation of its name."""

import datetime
import json
import re

import botocore.session
import botocore.validate

UNIVERSAL_TARGET = re.compile(r"arn:aws:scheduler:::aws-sdk:([a-z0-9]+):([a-z][A-Za-z]+)")


def capitalized(name: str) -> str:
    """Return a name as universal targets spell it."""
    return name[0].upper() + name[1:]


def _parameters(value: object, shape: object) -> object:
    """Return a target's input in the API's own spelling; raise KeyError for any other than the capitalized one."""
    if not isinstance(value, dict):
        return value
    names = {capitalized(name): name for name in shape.members}
    return {names[key]: _parameters(one, shape.members[names[key]]) for key, one in value.items()}


def request_of(target: dict) -> tuple[str, str, dict]:
    """Return the service, operation and parameters of a universal target."""
    service, name = UNIVERSAL_TARGET.fullmatch(target["Arn"]).groups()
    operation = capitalized(name)
    model = botocore.session.get_session().get_service_model(service).operation_model(operation)
    parameters = _parameters(json.loads(target["Input"]), model.input_shape)
    botocore.validate.validate_parameters(parameters, model.input_shape)
    return service, operation, parameters


def time_of(schedule: dict) -> float:
    """Return the time of a one-time schedule, which is in UTC by default (botocore, CreateSchedule)."""
    text = schedule["ScheduleExpression"] + "+0000"
    return datetime.datetime.strptime(text, "at(%Y-%m-%dT%H:%M:%S)%z").timestamp()


def role_name(target: dict) -> str:
    """Return the name of the role that sends a target's request."""
    return re.fullmatch(r"arn:aws:iam::123456789012:role/(.+)", target["RoleArn"])[1]


def CreateSchedule(call) -> dict:
    """Require a valid name, time and request, and a role that trusts the scheduler."""
    if not re.fullmatch(r"[0-9a-zA-Z_.-]{1,64}", call.request["Name"]):
        raise call.error("ValidationException", "The name is invalid")
    time_of(call.request)
    request_of(call.request["Target"])
    iam = botocore.session.get_session().create_client("iam")
    role = type(call).send(iam, "GetRole", {"RoleName": role_name(call.request["Target"])})["Role"]
    # IAM is eventually consistent, so a role is refused for the first two requests.
    unknown = call.delayed.setdefault(f"role {role['RoleId']}", [True] * 2)
    is_trusted = "scheduler.amazonaws.com" in str(role["AssumeRolePolicyDocument"])
    if (unknown and unknown.pop()) or not is_trusted:
        raise call.error(
            "ValidationException",
            "The execution role you provide must allow AWS EventBridge Scheduler to assume the role.",
        )
    return call.moto()


UpdateSchedule = CreateSchedule
