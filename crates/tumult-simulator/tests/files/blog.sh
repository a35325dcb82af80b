#!/bin/sh
# A smoke test of blog.py, as a team might have it.
set -e
api() {
  method=$1 path=$2
  shift 2
  curl --silent --compressed --request "$method" --header "Authorization:${token:+ Bearer $token}" "localhost:8000/api/$path" "$@"
}
site() {
  path=$1
  shift
  curl --silent --location --cookie /tmp/jar --cookie-jar /tmp/jar "localhost:8000/site/$path" "$@"
}

user="{\"email\": \"ann@example.com\", \"password\": \"$PASSPHRASE\"}"
api POST users --json "$user"
token=$(api POST login --json "$user" | cut -d'"' -f4)
api POST reset
post=$(api POST posts --json '{"title": "First post", "state": "draft"}' | sed 's/.*"id": //; s/}//')
api PATCH "posts/$post" --json '{"title": "Better post"}'
api POST "posts/$post/likes"
api DELETE "posts/$post"
api POST drafts
api PUT password --json '{"password": "staple-battery"}'

csrf=$(site tags | cut -d'"' -f4)
tag=$(site tags --data "csrf=$csrf&name=rust" | sed -n 's|.*/tags/\([0-9]*\).*|\1|p')
site "tags/$tag" --data "csrf=$csrf&name=go"
