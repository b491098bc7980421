// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/google/cel-go/cel"
	"github.com/siderolabs/gen/xslices"
	talos "github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/cel/celenv"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/block"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"github.com/siderolabs/talos/pkg/machinery/config/types/storage"
	"k8s.io/utils/lru"

	"github.com/maesh-dev/ichor/internal/core/expression"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// ExpressionBudget is the maximum total length of a patch's expressions in characters. It bounds validation time.
const ExpressionBudget = 16 * expression.MaxLength

var errManyExpressions = fmt.Errorf("the expressions of the patch have more than %d characters in total: split the patch", ExpressionBudget)

// expressionField is a field that holds a CEL expression, with the parser and environment that validate it.
type expressionField struct {
	pointer string
	parse   func(string, *cel.Env) (talos.Expression, error)
	env     func() *cel.Env
}

// validExpressions caches valid expressions, so that a patch's expressions are not parsed again for each machine.
// Validity depends only on the text and the environment.
var validExpressions = lru.New(256)

// expressionKey is the cache key. Environments are singletons, so they compare by pointer.
type expressionKey struct {
	env  *cel.Env
	text string
}

func (f expressionField) check(text string) error {
	key := expressionKey{f.env(), text}
	if _, ok := validExpressions.Get(key); ok {
		return nil
	}

	if _, err := f.parse(text, key.env); err != nil {
		return err
	}

	validExpressions.Add(key, nil)

	return nil
}

// expressionFields is keyed by document kind.
var expressionFields = map[string][]expressionField{
	block.ExistingVolumeConfigKind:      {{"/discovery/volumeSelector/match", expression.ParseSelector, celenv.VolumeLocator}},
	block.RawVolumeConfigKind:           {{"/provisioning/diskSelector/match", expression.ParseSelector, celenv.DiskLocator}},
	block.SwapVolumeConfigKind:          {{"/provisioning/diskSelector/match", expression.ParseSelector, celenv.DiskLocator}},
	block.UserVolumeConfigKind:          {{"/provisioning/diskSelector/match", expression.ParseSelector, celenv.DiskLocator}},
	block.VolumeConfigKind:              {{"/provisioning/diskSelector/match", expression.ParseSelector, celenv.DiskLocator}},
	network.LinkAliasKind:               {{"/selector/match", expression.ParseSelector, celenv.LinkLocator}},
	runtime.UnattendedInstallConfigKind: {{"/provisioning/diskSelector/match", expression.ParseSelector, celenv.DiskLocator}},
	runtime.OOMKind: {
		{"/triggerExpression", expression.ParseBoolean, celenv.OOMTrigger},
		{"/cgroupRankingExpression", expression.ParseDouble, celenv.OOMCgroupScoring},
	},
	storage.LVMVolumeGroupConfigKind: {{"/provisioning/volumeSelector/match", expression.ParseSelector, celenv.MemberVolumeLocator}},
	storage.RAIDArrayConfigKind:      {{"/provisioning/volumeSelector/match", expression.ParseSelector, celenv.MemberVolumeLocator}},
}

// badExpressions finds expressions that do not parse, use unknown fields or can never match. Merging replaces an
// expression as a whole, so no other patch can complete it. budget is the patch's remaining character count.
func badExpressions(document config.Document, budget *int) []Finding {
	fields := expressionFields[document.Kind()]
	if len(fields) == 0 {
		return nil
	}

	var findings []Finding

	for _, leaf := range merge.LeavesOf(document) {
		for _, field := range fields {
			if leaf.Pointer != field.pointer {
				continue
			}

			text := leaf.Value.Reveal()
			if *budget -= utf8.RuneCountInString(text); *budget < 0 {
				findings = append(findings, Finding{Document: merge.IDOf(document), Field: leaf.Pointer, Err: errManyExpressions})

				continue
			}

			if err := field.check(text); err != nil {
				if errors.Is(err, expression.ErrNeverTrue) {
					err = withRule(volumeRule(document, EmptySelector), err)
				}

				findings = append(findings, Finding{Document: merge.IDOf(document), Field: leaf.Pointer, Err: err})
			}
		}
	}

	return findings
}

// neverMatchingSelectors finds selectors in a merged config that never match. Talos reports other expression errors.
func neverMatchingSelectors(documents []config.Document) []Finding {
	budget := ExpressionBudget
	findings := xslices.FlatMap(documents, func(document config.Document) []Finding { return badExpressions(document, &budget) })

	return slices.DeleteFunc(findings, func(found Finding) bool { return !errors.Is(found.Err, expression.ErrNeverTrue) })
}
