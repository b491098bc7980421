// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"time"

	"github.com/maesh-dev/ichor/test/tools"
)

const (
	// lightScenario is the test in test/framework/scenario that creates a Cluster of five simulated machines, bootstraps
	// it, waits for it to settle and deletes it.
	lightScenario = "TestClusterWithoutKubernetesIsBootstrappedAndDeleted"

	// maxScenario limits the seconds that lightScenario may take, excluding startup of the test environment.
	maxScenario = 10
)

// measureScenario runs a scenario with go test and uses the reported duration.
func measureScenario(ctx context.Context, s sizes) ([]result, error) {
	root, err := tools.RepositoryRoot()
	if err != nil {
		return nil, err
	}

	command := exec.CommandContext(ctx, "go", "test", "-json", fmt.Sprintf("-count=%d", s.scenarioRounds), "-run", "^"+lightScenario+"$", "./test/framework/scenario")
	command.Dir = root

	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", command, err, output)
	}

	took, err := elapsed(output, lightScenario)
	if err != nil {
		return nil, err
	}

	return []result{
		limited("a scenario of 5 light nodes", median(took).Seconds(), second, maxScenario, fmt.Sprintf("%s, median of %d", lightScenario, len(took))),
	}, nil
}

// elapsed returns the duration of each passing run of a test from go test -json output.
func elapsed(output []byte, test string) ([]time.Duration, error) {
	var took []time.Duration

	for line := range bytes.Lines(output) {
		event := struct {
			Action, Test string
			Elapsed      float64
		}{}
		if err := json.Unmarshal(line, &event); err != nil {
			return nil, fmt.Errorf("go test -json: %w: %s", err, line)
		}

		if event.Action == "pass" && event.Test == test {
			took = append(took, time.Duration(event.Elapsed*float64(time.Second)))
		}
	}

	if len(took) == 0 {
		return nil, fmt.Errorf("go test -json: %s has not passed:\n%s", test, output)
	}

	return took, nil
}
