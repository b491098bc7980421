// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
)

// serverMetadata is added to the metadata of longhornObjects. With it, the objects of a volume have 13.4 KB of YAML.
var serverMetadata = map[string]any{
	"namespace": longhornsim.DefaultNamespace, "uid": "4f8f83ef-c2f5-5584-945e-5a04bb9a39e5",
	"ownerReferences": []any{
		map[string]any{"apiVersion": "longhorn.io/v1beta2", "kind": "Volume", "name": "$VOLUME", "uid": "cfca4a01-2a8a-566e-ae89-38f5b7dfca2c"},
	},
}

// dumpFormat describes how kubectl get prints a list.
type dumpFormat struct {
	name, start, separator, end string

	marshal func(item any) ([]byte, error)
}

var (
	yamlDump = dumpFormat{
		name: "YAML", start: "apiVersion: v1\nitems:\n", end: "kind: List\n",
		marshal: func(item any) ([]byte, error) { return yaml.Marshal([]any{item}) },
	}
	jsonDump = dumpFormat{
		name: "JSON", start: `{"apiVersion": "v1", "items": [`, separator: ",\n", end: `], "kind": "List"}`,
		marshal: func(item any) ([]byte, error) { return json.MarshalIndent(item, "        ", "    ") },
	}
)

// writeDump writes one list with three nodes and their attached volumes, and returns its size. The volumes are in
// descending order, which is the worst case for sorted insertion.
func writeDump(name string, format dumpFormat, volumes int) (size int, err error) {
	nodes := []string{storageNode(0), storageNode(1), storageNode(2)}

	nodeItems, disks, err := format.nodeItems(nodes)
	if err != nil {
		return 0, err
	}

	templates, err := format.templates()
	if err != nil {
		return 0, err
	}

	file, err := os.Create(name)
	if err != nil {
		return 0, err
	}

	out := bufio.NewWriter(file)
	write := func(text string) {
		written, _ := out.WriteString(text) // Flush returns the error.
		size += written
	}

	write(format.start + strings.Join(nodeItems, format.separator))

	volume, engine, replica := templates[0], templates[1], templates[2]

	for i := volumes - 1; i >= 0; i-- {
		writeItem := func(template string, index int) {
			values := map[string]string{"VOLUME": volumeName(i), "INDEX": strconv.Itoa(index), "NODE": nodes[index], "DISK": disks[nodes[index]]}
			write(format.separator + os.Expand(template, func(name string) string { return values[name] }))
		}

		writeItem(volume, i%len(nodes))
		writeItem(engine, i%len(nodes))

		for index := range nodes {
			writeItem(replica, index)
		}
	}

	write(format.end)

	return size, errors.Join(out.Flush(), file.Close())
}

// nodeItems returns the objects of a cluster without volumes, and the disk UUID of each node.
func (f dumpFormat) nodeItems(nodes []string) (items []string, disks map[string]string, err error) {
	state, err := longhornsim.Offline(nodes)
	if err != nil {
		return nil, nil, err
	}

	disks = map[string]string{}

	for name, node := range state.Nodes {
		for _, disk := range node.Status.DiskStatus {
			disks[name] = disk.DiskUUID
		}
	}

	var list unstructured.UnstructuredList

	data, err := longhornsim.Dump(state)
	if err := errors.Join(err, list.UnmarshalJSON(data)); err != nil {
		return nil, nil, err
	}

	for _, object := range list.Items {
		item, err := f.marshal(object.Object)
		if err != nil {
			return nil, nil, err
		}

		items = append(items, string(item))
	}

	return items, disks, nil
}

// templates returns each of longhornObjects, with serverMetadata added, formatted as a list item of the dump.
func (f dumpFormat) templates() ([]string, error) {
	var templates []string

	for document := range strings.SplitSeq(longhornObjects, "---\n") {
		var object map[string]any
		if err := yaml.Unmarshal([]byte(document), &object); err != nil {
			return nil, err
		}

		metadata, _ := object["metadata"].(map[string]any)
		maps.Copy(metadata, serverMetadata)

		item, err := f.marshal(object)
		if err != nil {
			return nil, err
		}

		templates = append(templates, string(item))
	}

	return templates, nil
}
