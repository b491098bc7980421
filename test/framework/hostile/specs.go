// SPDX-License-Identifier: Apache-2.0

package hostile

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
)

// The webhooks' limits for a TalosConfigPatch spec: Largest is its maximum size in bytes, and ManyValues its maximum
// number of JSON values.
const (
	Largest    = 1 << 20
	ManyValues = 20_000
)

// Specs returns worst-case TalosConfigPatch specs at the size or list length limits, keyed by description.
func Specs() map[string]string {
	specs := numerous()
	maps.Copy(specs, expressions())
	maps.Copy(specs, texts())

	return specs
}

// numerous returns patch specs with as many list elements and map keys as possible.
func numerous() map[string]string {
	return map[string]string{
		"10,000 keys":         document(`{"kind":"SysctlConfig","sysctlConfig":{"params":{` + manyKeys(10000, "1") + `}}}`),
		"as many keys as fit": document(`{"kind":"SysctlConfig","sysctlConfig":{"params":{` + manyKeys(ManyValues-10, strings.Repeat("v", 30)) + `}}}`),
		"10,000 labels":       document(`{"kind":"KubeNodeConfig","kubeNodeConfig":{"labels":{` + manyKeys(10000, "1") + `}}}`),
		"10,000 bad labels":   document(`{"kind":"KubeNodeConfig","kubeNodeConfig":{"labels":{` + manyKeys(10000, "a b") + `}}}`),
		"128 large documents": documents(128, func(int) string {
			return `{"kind":"SysctlConfig","sysctlConfig":{"params":{` + manyKeys(150, strings.Repeat("v", 30)) + `}}}`
		}),
		"deletions":     `{"layer":"Cluster","clusterName":"a","deletions":[` + strings.TrimSuffix(strings.Repeat(`{"kind":"Config","path":"`+strings.Repeat("/a", 255)+`"},`, 128), ",") + `]}`,
		"unknown kinds": `{"layer":"Cluster","clusterName":"a","deletions":[` + strings.TrimSuffix(strings.Repeat(`{"kind":"`+strings.Repeat("A", 63)+`","name":"`+strings.Repeat("a", 253)+`"},`, 128), ",") + `]}`,
		"variables":     document(`{"kind":"Config","config":{"machine":{"env":{` + manyKeys(10000, "token") + `}}}}`),
		"many files":    document(`{"kind":"Config","config":{"machine":{"files":[` + strings.TrimSuffix(strings.Repeat(`{"op":"x","path":"/opt","permissions":1,"content":"a"},`, 1000), ",") + `]}}}`),
		"selector":      `{"layer":"Cluster","clusterSelector":{"matchExpressions":[` + strings.TrimSuffix(strings.Repeat(`{"key":"a b","operator":"Is","values":["a b"]},`, 6000), ",") + `]},"deletions":[{"kind":"Config","path":"/machine/sysctls"}]}`,
	}
}

// expressions returns specs with expensive CEL and regular expressions.
func expressions() map[string]string {
	return map[string]string{
		"128 expressions": documents(128, func(i int) string {
			return fmt.Sprintf(`{"kind":"UserVolumeConfig","userVolumeConfig":{"name":"v%d","provisioning":{"diskSelector":{"match":"[%s1].size()>1"}}}}`, i, strings.Repeat("1,", 900))
		}),
		"comprehensions": documents(128, func(i int) string {
			return fmt.Sprintf(`{"kind":"UserVolumeConfig","userVolumeConfig":{"name":"v%d","provisioning":{"diskSelector":{"match":"%strue%s"}}}}`, i, strings.Repeat("[1].map(x,", 80), strings.Repeat(")", 80))
		}),
		"regular expressions":        volumes(`disk.model.matches('` + fill("(x+x+)+", 1700) + `y')`),
		"nested regular expressions": volumes(`disk.model.matches('` + strings.Repeat("(", 500) + "x" + strings.Repeat(")*", 500) + `')`),
		"repeated regular expressions": volumes(
			`disk.model.matches('` + fill("(((x{1,9}){1,9}){1,9})|", 1700) + `y')`),
		"one long expression": document(`{"kind":"OOMConfig","oomConfig":{"triggerExpression":"` + fill("true||", Largest-1000) + `true"}}`),
	}
}

// texts returns specs whose file contents are expensive to scan.
func texts() map[string]string {
	return map[string]string{
		"a long text":           document(file(fill("a", Largest-1000))),
		"addresses":             document(file(fill("a://", Largest-1000))),
		"addresses with users":  document(file(fill("a:b:c:", Largest-1000))),
		"at signs":              document(file(fill("x://a:@", Largest-1000))),
		"Secrets":               document(file(fill("kind: Secret\n---\n", Largest-200000))),
		"lists in a manifest":   document(file("kind: Secret\na: " + fill("[", Largest-1000))),
		"aliases in a manifest": document(file("kind: Secret\na: &a [x,x,x,x,x,x,x,x,x]\nb: &b [*a,*a,*a,*a,*a,*a,*a,*a,*a]\nc: &c [*b,*b,*b,*b,*b,*b,*b,*b,*b]\nd: &d [*c,*c,*c,*c,*c,*c,*c,*c,*c]\ne: &e [*d,*d,*d,*d,*d,*d,*d,*d,*d]\nf: &f [*e,*e,*e,*e,*e,*e,*e,*e,*e]\ng: [*f,*f,*f,*f,*f,*f,*f,*f,*f]")),
		"a list of itself":      document(file("&a {kind: List, items: [*a, *a, {kind: Secret}]}")),
		"keys in a manifest":    document(file("kind: Secret\ndata:\n" + manyLines(40000))),
	}
}

func manyKeys(n int, value string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, `"vm.key%05d":"%s",`, i, value)
	}

	return strings.TrimSuffix(b.String(), ",")
}

func documents(n int, nth func(int) string) string {
	all := make([]string, n)
	for i := range all {
		all[i] = nth(i)
	}

	return `{"layer":"Cluster","clusterName":"a","documents":[` + strings.Join(all, ",") + `]}`
}

func document(content string) string { return documents(1, func(int) string { return content }) }

// volumes returns a spec of 128 volumes that use expression as their disk selector.
func volumes(expression string) string {
	encoded, _ := json.Marshal(expression) //nolint:errchkjson // it is a text

	return documents(128, func(i int) string {
		return fmt.Sprintf(`{"kind":"UserVolumeConfig","userVolumeConfig":{"name":"v%d","provisioning":{"diskSelector":{"match":%s}}}}`, i, encoded)
	})
}

func file(content string) string {
	encoded, _ := json.Marshal(content) //nolint:errchkjson // it is a text

	return `{"kind":"Config","config":{"machine":{"files":[{"op":"create","path":"/var/x","permissions":420,"content":` + string(encoded) + `}]}}}`
}

// fill repeats a string until it reaches the given size.
func fill(unit string, size int) string { return strings.Repeat(unit, size/len(unit)) }

func manyLines(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "  k%d: v\n", i)
	}

	return b.String()
}
