// SPDX-License-Identifier: Apache-2.0

package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/generate/adopt"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// read returns the nodes, with notes on what they may lack.
func (o *AdoptOptions) read(ctx context.Context) ([]adopt.Node, []string, error) {
	if len(o.Files) == 0 {
		return o.readNodes(ctx)
	}

	nodes, err := o.readFiles()

	return nodes, []string{"files do not show what the nodes run, because talosctl upgrade does not update them: " +
		"check the Talos version and schematic in cluster.yaml, and the plan, before you enable node operations"}, err
}

func (o *AdoptOptions) readNodes(ctx context.Context) (nodes []adopt.Node, notes []string, _ error) {
	home, _ := os.UserHomeDir() // Without one, the error names the relative path.

	talosconfig, err := manifest.Read(cmp.Or(o.Talosconfig, os.Getenv("TALOSCONFIG"), filepath.Join(home, ".talos", "config")), o.In)
	if err != nil {
		return nil, nil, err
	}

	found, err := talos.Survey(ctx, talosconfig, o.TalosContext, o.Nodes)
	if errors.Is(err, talos.ErrNoNodes) {
		return nil, nil, fmt.Errorf("%w: list the addresses of all nodes with --nodes", err)
	} else if err != nil {
		return nil, nil, err
	}

	unlisted := slices.Clone(found[0].Discovered)

	for _, each := range found {
		address, err := netip.ParseAddr(each.Address)
		if err != nil {
			return nil, nil, fmt.Errorf("node %s: a TalosHost needs an IP address; list the nodes' addresses with --nodes", each.Address)
		}

		unlisted = slices.DeleteFunc(unlisted, func(name string) bool { return name == each.NodeName })
		nodes = append(nodes, adopt.Node{
			Source: "node " + each.Address, Address: address.String(), Config: each.Config, Reported: each.Node, Member: each.Member, Members: each.Members,
		})
	}

	if len(unlisted) > 0 {
		notes = append(notes, fmt.Sprintf("the cluster also has %s, which Ichor would neither upgrade nor count: add them with --nodes", prose.Names(unlisted)))
	}

	return nodes, notes, nil
}

// readFiles returns one node for each --address of each file, or a node without an address for a file that has none.
func (o *AdoptOptions) readFiles() (nodes []adopt.Node, _ error) {
	addresses, err := o.addressesByFile()
	if err != nil {
		return nil, err
	}

	documents, err := manifest.Files{Names: o.Files}.Read()
	if err != nil {
		return nil, err
	}

	for _, document := range slices.CompactFunc(documents, func(a, b manifest.Document) bool { return a.File == b.File }) {
		config, err := manifest.Read(document.File, nil)
		if err != nil {
			return nil, err
		}

		key := filepath.Clean(document.File)
		if addresses[key] == nil {
			key = filepath.Base(key) // --address may omit the directory
		}

		ofFile := addresses[key]
		delete(addresses, key)

		if len(ofFile) == 0 {
			ofFile = []string{""}
		}

		for _, address := range ofFile {
			nodes = append(nodes, adopt.Node{Source: document.File, Config: config, Address: address})
		}
	}

	if unused := slices.Sorted(maps.Keys(addresses)); len(unused) > 0 {
		return nil, fmt.Errorf("--address names %s, which -f does not include", prose.Names(unused))
	}

	return nodes, nil
}

func (o *AdoptOptions) addressesByFile() (map[string][]string, error) {
	if slices.Contains(o.Files, manifest.Stdin) {
		return nil, errors.New("-f needs one file for each config, and cannot read standard input")
	}

	addresses := map[string][]string{}

	for _, pair := range o.Addresses {
		file, text, _ := strings.Cut(pair, "=")

		address, err := netip.ParseAddr(text)
		if err != nil {
			return nil, fmt.Errorf("--address is %q: must be FILE=IP, such as worker.yaml=192.0.2.21", pair)
		}

		addresses[filepath.Clean(file)] = append(addresses[filepath.Clean(file)], address.String())
	}

	return addresses, nil
}
