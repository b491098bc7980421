// SPDX-License-Identifier: Apache-2.0

package folder

import (
	"fmt"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/maesh-dev/ichor/internal/core/scaffold"
)

// maxClusterNameLength leaves room for the suffixes of the names of hosts and Machines.
const maxClusterNameLength = 37

func checkNewCluster(name, namespace string) error {
	switch {
	case len(validation.IsDNS1123Label(name)) > 0 || len(name) > maxClusterNameLength:
		return fmt.Errorf("the cluster name is %q: use at most %d lowercase letters, digits and hyphens", name, maxClusterNameLength)
	case len(validation.IsDNS1123Label(namespace)) > 0:
		return fmt.Errorf("--namespace is %q: use lowercase letters, digits and hyphens", namespace)
	default:
		return nil
	}
}

func checkEmptyFolder(directory string) error {
	// A missing folder is fine, and any other error recurs when the folder is written.
	if entries, _ := os.ReadDir(directory); len(entries) > 0 {
		return fmt.Errorf("folder %s is not empty: remove it, or choose another with --output-dir", directory)
	}

	return nil
}

func writeFolder(directory string, files []scaffold.File) error {
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return err
	}

	for _, file := range files {
		if err := os.WriteFile(filepath.Join(directory, file.Name), file.Content, 0o644); err != nil {
			return err
		}
	}

	return nil
}
