# SPDX-License-Identifier: Apache-2.0

# Writes random records to the current directory, each named after its checksum. It first prints the checksums of what is there.
set -eu

checksum() { sha256sum "$1" | cut -c 1-64; }

trap 'exit 0' TERM
find . -name '*.record' -exec sha256sum {} + | sed 's/^\([0-9a-f]*\).*/found \1/'
echo scanned

while true; do
	dd if=/dev/urandom of=next bs=4096 count=1 conv=fsync 2>/dev/null
	sum=$(checksum next)
	mv next "$sum.record"
	sync .
	echo "acknowledged $sum"
	sleep "${INTERVAL:-1}"
done
