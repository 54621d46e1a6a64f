#!/bin/sh
# The CGI program of lab/ledger, a web app that reaches its database by DNS name.
DATABASE=db.ledger.svc.cluster.local.

query() { PGCONNECT_TIMEOUT=10 psql --no-psqlrc -qAt -h "$DATABASE" -U postgres -c "$1"; }

handle() {
  case $PATH_INFO in
    /ready) nc -w 5 "$DATABASE" 5432 </dev/null ;;
    /add) query "INSERT INTO entries VALUES ($((QUERY_STRING))) ON CONFLICT DO NOTHING" ;;
    /rows) query 'SELECT id FROM entries' ;;
    /resolve) nslookup -type=a "$QUERY_STRING" ;;
    *) false ;;
  esac
}

if body=$(handle 2>&1); then status='200 OK'; else status='503 Service Unavailable'; fi
printf 'Status: %s\r\nContent-Type: text/plain\r\n\r\n%s\n' "$status" "$body"
