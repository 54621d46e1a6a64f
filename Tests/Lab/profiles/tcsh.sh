#!/bin/sh
# Makes tcsh the login shell.
set -eu
apt-get install --yes tcsh
usermod --shell /usr/bin/tcsh ops
