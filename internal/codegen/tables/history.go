// SPDX-License-Identifier: Apache-2.0

package tables

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/maesh-dev/ichor/internal/codegen/history"
)

// Releases locates the machinery source of each supported Talos minor, oldest first. The newest is pinned by the module
// in dir, and the others by the validators in test/tools.
func Releases(dir string) (sources []history.Source) {
	module := strings.TrimSuffix(machinery, "/")
	nested := filepath.Join(dir, "test", "tools", "machinery")

	modfiles, _ := fs.Glob(os.DirFS(nested), "talos-*.mod") // The pattern is valid.
	for _, modfile := range append(modfiles, "go.mod") {
		sources = append(sources, history.Source{Dir: nested, Modfile: modfile, Module: module})
	}

	return append(sources, history.Source{Dir: dir, Module: module})
}

// FormChanges lists the field format changes between minors.
func FormChanges() []history.FormChange {
	const (
		modern = "config/types/meta."
		older  = "config/types/network."
		moved  = "only the package of the type is another"
		text   = " (embedded)"
		args   = "ArgValue (UnmarshalYAML)"
	)

	return []history.FormChange{
		{
			From: "string", To: legacy + args, Items: 14,
			Reason: "a list has the argument more than once; the type is that of Talos 1.13, but the strict decoder of 1.13.0 to 1.13.5 refuses the list",
		},
		{From: legacy + args, To: modern + args, Reason: moved},
		{From: older + "Addr" + text, To: modern + "Addr" + text, Reason: moved},
		{From: older + "AddrPort" + text, To: modern + "AddrPort" + text, Reason: moved},
		{From: older + "Prefix" + text, To: modern + "Prefix" + text, Reason: moved},
		{
			From: "nethelpers.FailOverMAC (uint8)", To: "nethelpers.FailOverMAC (UnmarshalText)",
			Reason: "a number became a name: every value that machinery writes is one that the older minor does not read; package version has the rule",
		},
	}
}
