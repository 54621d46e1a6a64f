#!/bin/sh
# The installer's kill script, reduced to its effect on the units.
systemctl stop 'k3s*.service'
