"""check.py [OBJECTS DEFINITION]…: holds Kubernetes objects (JSON lists) against their schemas."""

import functools
import json
import pathlib
import sys

import jsonschema
import kubernetes_validate
import yaml


def closed(schema):
    """The schema with unknown fields refused, as a strict API server refuses them."""
    if isinstance(schema, dict):
        if "properties" in schema and "additionalProperties" not in schema:
            schema["additionalProperties"] = False
        for value in schema.values():
            closed(value)
    elif isinstance(schema, list):
        for value in schema:
            closed(value)
    return schema


@functools.cache
def validate(text: str) -> None:
    """Hold an object against Kubernetes's schema, once: most are the same in all releases."""
    kubernetes_validate.validate(json.loads(text), "1.29", strict=True)


def check(objects, definition):
    """Print of each object whether it is good, and end at the first that is not."""
    spec = closed(
        definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    )
    for one in objects:
        name = f"{one['kind']} {one['metadata']['name']}"
        try:
            if one["kind"] == "Plan":
                jsonschema.validate(one["spec"], spec)
            else:
                validate(json.dumps(one))
            print(f"good {name}")
        except (jsonschema.ValidationError, kubernetes_validate.ValidationError) as problem:
            print(f"bad {name}: {problem}".splitlines()[0])
            sys.exit(1)


for objects, definition in zip(sys.argv[1::2], sys.argv[2::2], strict=True):
    check(
        json.loads(pathlib.Path(objects).read_text()),
        yaml.safe_load(pathlib.Path(definition).read_text()),
    )
