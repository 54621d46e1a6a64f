#!/bin/sh
# Entry point of lab/postgres: creates the database in the volume /data once, and runs PostgreSQL.
# It does not fsync, because a power cut in the lab loses no written data either way.
set -eu
if [ ! -d /data/pg ]; then
  rm -rf /data/new
  initdb --no-locale --no-sync --encoding UTF8 --auth trust /data/new
  echo 'host all all all trust' >>/data/new/pg_hba.conf
  echo 'CREATE TABLE entries (id bigint PRIMARY KEY)' | postgres --single -F -D /data/new postgres
  mv /data/new /data/pg
fi
exec postgres -F -D /data/pg -h '*' -k /tmp -c jit=off
