// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"flag"
	"fmt"
	"os"
	"strconv"
)

// Parallel sets how many of a package's tests run at once, unless -parallel is given. Call it in TestMain. The default
// of one per CPU is far too low for tests that mostly wait for a cluster.
func Parallel(tests int) error {
	const name = "test.parallel"

	flag.Parse()

	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == name })

	if given {
		return nil
	}

	return flag.Set(name, strconv.Itoa(tests))
}

// Exit ends TestMain with the code of the tests. An error of the suite's setup or of its final checks is printed, and
// fails the run.
func Exit(code int, err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}

	os.Exit(code)
}
