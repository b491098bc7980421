// SPDX-License-Identifier: Apache-2.0

//go:build faketime

package tier

import (
	"os"
	"syscall"
)

// Virtual reports whether the tests run in virtual time. Go's runtime then stops the clock while any goroutine can run,
// and otherwise moves it to the next timer. That needs CGO_ENABLED=0, and holds only within one process.
const Virtual = true

func init() {
	// With the tag faketime, the runtime adds binary headers to what is written to the descriptors 1 and 2, but not to their copies.
	for _, file := range []**os.File{&os.Stdout, &os.Stderr} {
		if copied, err := syscall.Dup(int((*file).Fd())); err == nil {
			originals = append(originals, *file)
			*file = os.NewFile(uintptr(copied), (*file).Name())
		}
	}
}

// originals keeps the garbage collector from closing the standard streams.
var originals []*os.File
