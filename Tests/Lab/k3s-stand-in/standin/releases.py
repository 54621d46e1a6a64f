"""Build dates of k3s versions: `make-k3s` writes the date into the binary, and k3s-upgrade compares it."""

import re

FIRST_MINOR, FIRST_MONTH = 24, 2022 * 12 + 4  # v1.24.0 is from May 2022


def build_date(version):
    """An approximate build date, from three minor versions a year and one patch version a month."""
    minor, patch = map(int, re.match(r"v1\.(\d+)\.(\d+)", version).groups())
    year, month = divmod(FIRST_MONTH + (minor - FIRST_MINOR) * 4 + patch, 12)
    return f"{year}-{month + 1:02}-15T00:00:00Z"
