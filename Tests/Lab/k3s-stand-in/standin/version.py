"""The version that this artifact reports; `make-k3s --version` rewrites it."""

VERSION = "v1.29.4+k3s1"
BUILD_DATE = "2024-04-25T00:00:00Z"


def minor(version):
    """Return (major, minor) of a release tag."""
    major, minor_part = version.lstrip("v").split(".")[:2]
    return int(major), int(minor_part)
