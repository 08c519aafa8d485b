#!/bin/sh
# Writes each requirements.txt anew: what users need from pyproject.toml, the rest from its
# requirements.in. Versions stay where they satisfy it; `tools/lock-packages.sh --upgrade` takes
# the newest ones.
set -eu
cd "$(dirname "$0")/.."
uv=.cloudlet/cache/uv
if [ ! -x $uv/bin/uv ]; then
	.venv/bin/python -m venv $uv
	$uv/bin/pip install --quiet uv
fi
uv=$PWD/$uv/bin/uv

# lock FOLDER SOURCE OPTION...: FOLDER/requirements.txt from SOURCE there.
lock() {
	(
		cd "$1"
		source=$2
		shift 2
		"$uv" pip compile --quiet --universal --python-version 3.15 --generate-hashes \
			--no-emit-index-url --no-annotate --no-header "$@" --output-file requirements.txt "$source"
		{
			printf '%s\n' '# Every package that is needed, with the hashes of its files, for CPython 3.15.' \
				'# pip installs these alone (--no-deps). Written by tools/lock-packages.sh.'
			cat requirements.txt
		} >requirements.new
		mv requirements.new requirements.txt
	)
}

lock . pyproject.toml "$@"
lock tests requirements.in "$@"
# What load_test needs beside the packages of the first.
.venv/bin/python -c 'import tomllib
with open("pyproject.toml", "rb") as file:
    print(*tomllib.load(file)["project"]["optional-dependencies"]["load"], sep="\n")' |
	lock load_test - --constraint ../requirements.txt --constraint ../tests/requirements.txt "$@"
lock tests/mutation requirements.in "$@"
lock bench requirements.in "$@"
lock docs/site requirements.in "$@"
