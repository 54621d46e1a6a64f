#!/bin/sh
# Makes fish the login shell.
set -eu
apt-get install --yes fish
usermod --shell /usr/bin/fish ops
