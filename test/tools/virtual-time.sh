#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0

# Usage: virtual-time.sh DIRECTORY TAGS
#
# Prints the go command's flags for a build in virtual time. Go's tag faketime turns on the runtime's virtual clock, but it changes what
# the runtime exports, so nearly every package is compiled again. An overlay of three lines, written to DIRECTORY, turns on the same clock
# and leaves the exports alone. Only the runtime's direct importers are then compiled again. Where the overlay does not fit, the tag is used.
set -euo pipefail

mkdir -p "$1"
directory=$1 tags=$2 runtime=$(go env GOROOT)/src/runtime replaced=

# edit FILE SCRIPT adds an edited file of the runtime to the overlay. It fails if the script changes nothing.
edit() {
	local copy=$directory/$1.overlay
	sed "$2" "$runtime/$1" >"$copy" && ! cmp -s "$runtime/$1" "$copy" && replaced+="\"$runtime/$1\": \"$copy\","
}

# The go command rejects an overlay in the module cache, where it keeps the toolchains that it downloads.
if [[ $(go env GOOS)/$(go env GOARCH) == linux/amd64 && $runtime != "$(go env GOMODCACHE)"/* ]] &&
	edit time_nofake.go 's|^var faketime int64$|& = 1257894000000000000|' &&
	edit time.go 's|return time_now()$|return faketime / 1e9, int32(faketime % 1e9), faketime|' &&
	edit sys_linux_amd64.s 's|^TEXT runtime·nanotime1(SB).*|&; MOVQ runtime·faketime(SB), AX; MOVQ AX, ret+0(FP); RET|'; then
	echo "{\"Replace\": {${replaced%,}}}" >"$directory/overlay.json"
	echo "-tags=$tags,virtual -overlay=$directory/overlay.json"
else
	echo "-tags=$tags,faketime"
fi
