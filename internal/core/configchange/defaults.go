// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"reflect"
	"sync"

	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
)

var (
	defaultTrigger = sync.OnceValue(config.DefaultOOMConfig{}.TriggerExpression)
	defaultRanking = sync.OnceValue(config.DefaultOOMConfig{}.CgroupRankingExpression)
)

// defaultOOMConfig replaces that of machinery, which compiles its expressions in each call. That takes longer than all
// other accessors of a config together.
type defaultOOMConfig struct{ config.DefaultOOMConfig }

func (defaultOOMConfig) TriggerExpression() cel.Expression { return defaultTrigger() }

func (defaultOOMConfig) CgroupRankingExpression() cel.Expression { return defaultRanking() }

// withCompiledDefaults returns the value of an interface, or a faster one whose accessors have the same results.
func withCompiledDefaults(value reflect.Value) reflect.Value {
	if _, isDefault := reflect.TypeAssert[config.DefaultOOMConfig](value); isDefault {
		return reflect.ValueOf(defaultOOMConfig{}).Convert(value.Type())
	}

	return value
}
