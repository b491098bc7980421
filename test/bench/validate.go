// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

const (
	// The larger file has documentGrowth times the documents of the smaller one.
	smallDocuments = 12_000
	documentGrowth = 10

	labelsPerDocument = 34
	maxValidateRatio  = 1.25 * documentGrowth
)

// measureValidate runs the CLI on files of two sizes, whose cost must be in proportion.
func measureValidate(ctx context.Context, _ sizes) ([]result, error) {
	program, remove, err := temporaryCLI(ctx)
	if err != nil {
		return nil, err
	}
	defer remove()

	small, err := validateDocuments(ctx, program, smallDocuments)
	if err != nil {
		return nil, err
	}

	large, err := validateDocuments(ctx, program, smallDocuments*documentGrowth)
	if err != nil {
		return nil, err
	}

	return []result{
		limited(large.name+": time", float64(large.cpu)/float64(small.cpu), times, maxValidateRatio,
			fmt.Sprintf("%v of CPU time against %v for 1/%d of the documents", large.cpu, small.cpu, documentGrowth)),
		limited(large.name+": memory", large.peakMegabytes/small.peakMegabytes, times, maxValidateRatio,
			fmt.Sprintf("%.0f MB of peak RSS against %.0f MB", large.peakMegabytes, small.peakMegabytes)),
	}, nil
}

// validateDocuments validates one file with small objects of a kind that Ichor ignores.
func validateDocuments(ctx context.Context, program string, documents int) (cliCost, error) {
	var content, output bytes.Buffer

	for i := range documents {
		fmt.Fprintf(&content, "---\napiVersion: v1\nkind: Service\nmetadata:\n  name: s%d\n  labels:\n", i)

		for label := range labelsPerDocument {
			fmt.Fprintf(&content, "    l%d: v\n", label)
		}
	}

	file := filepath.Join(filepath.Dir(program), "input.yaml")
	if err := os.WriteFile(file, content.Bytes(), 0o600); err != nil {
		return cliCost{}, err
	}

	command := exec.CommandContext(ctx, program, "validate", "-f", file)
	command.Stdout = &output
	command.Stderr = &output

	cost, err := measureCLI(command, fmt.Sprintf("validate %d documents, %d MB", documents, content.Len()/1e6))
	if err != nil {
		return cliCost{}, fmt.Errorf("validate: %w\n%s", err, &output)
	}

	return cost, nil
}
