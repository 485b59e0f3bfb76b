#!/usr/bin/env bash
# Unpacks Debian's packages for another architecture into a folder. apt gets lists of its own there,
# so that the system needs no second architecture.
# Usage: foreign_libraries.sh ARCHITECTURE FOLDER PACKAGE...
set -euo pipefail

folder=$(realpath -m "$2")
apt=(apt-get -o "APT::Architecture=$1" -o "APT::Architectures=$1"
    -o "Dir::State::Lists=$folder/lists" -o Dir::State::Status=/dev/null -o "Dir::Cache=$folder")
mkdir -p "$folder/lists/partial"
cd "$folder"
"${apt[@]}" update
"${apt[@]}" download "${@:3}"
for package in ./*.deb; do
    dpkg -x "$package" .
    rm "$package"
done
# Headers that depend on the architecture join the others, so one include path finds all.
cp -r usr/include/*-linux-*/. usr/include
