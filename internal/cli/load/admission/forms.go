// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"strings"
)

const (
	durationForm = "a duration such as 30s, 5m or 1h30m"
	sizeForm     = "a size such as 10GiB or 500MB"
	quantityForm = "a Kubernetes quantity, such as 100m or 2 for CPUs, 512Mi or 1Gi for memory"
)

// forms maps schema patterns to descriptions for error messages.
var forms = map[string]string{
	`^-?(0|(\d+(\.\d+)?([num]?s|m|h))+)$`:                               durationForm,
	`^(\d+(\.\d+)?([num]?s|m|h))+$`:                                     durationForm,
	`^(0|[1-9][0-9]*|(\d+(\.\d+)?([num]?s|m|h))+)$`:                     durationForm,
	`^[-._a-zA-Z0-9]+$`:                                                 "a key name: letters, digits, and . _ - between them",
	`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`:                                  "an object name: lowercase letters, digits, and . - between them, such as my-secret",
	`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`:                                   "lower case letters, digits, and - between them",
	`^[a-z][a-z0-9]*$`:                                                  "lower case letters and digits, beginning with a letter",
	`^([1-9]|[1-9][0-9]|100)%$`:                                         "a number without quotes, or a percentage from 1% to 100%",
	`^[a-z0-9-]+$`:                                                      "lower case letters, digits and -",
	`^(0|[1-9][0-9]{0,19})$`:                                            "a whole number from 0",
	`^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?$`:                  `a number; a fraction in quotes, such as "0.5"`,
	`^[0-9a-fA-F:.]+/[0-9]{1,3}$|\$\(`:                                  "an address with a prefix length, such as 10.0.0.0/24 or 2001:db8::/64",
	`^[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?$|\$\(`:                          "an IP address such as 10.0.0.1 or 2001:db8::1",
	`^([0-9.]+|\[[0-9a-fA-F:.]+(%[0-9A-Za-z._-]+)?\]):[0-9]{1,5}$|\$\(`: "an IP address and a port, such as 10.0.0.1:51820 or [2001:db8::1]:51820",
	`^([0-9a-fA-F]{2}:)*[0-9a-fA-F]{2}$|\$\(`:                           "a hardware address such as 02:00:5e:10:00:01",
	`^(unspec|default|main|local|[0-9]{1,10})$`:                         "the number of a routing table such as 123, or main, local or default",
	`^[0-9]{1,5}-[0-9]{1,5}$`:                                           "a range of ports such as 8000-8100; a single port is a number without quotes",
	`^[0-9]+(\.[0-9]+)? ?([kKMGTPE]i?)?B?$`:                             sizeForm,
	`^[0-9]+(\.[0-9]+)? ?(%|([kKMGTPE]i?)?B?)$`:                         sizeForm + ", or a share of the disk such as 50%",
	`^-?[0-9]+(\.[0-9]+)? ?(%|([kKMGTPE]i?)?B?)$`:                       sizeForm + ", or a share of the disk such as 50%",
	`^(>=|<=|>|<|==)? *[0-9]+(\.[0-9]+)? *([kKMGTPE]i?)?B?$`:            `a size such as 100GB, or a comparison such as ">= 100GB"`,
	quantity: quantityForm,
	`^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$`: quantityForm,
	`^v1\.[0-9]{1,3}$`:                                                    "a config contract such as v1.14",
	`^v1\.[0-9]{1,3}\.[0-9]{1,3}$`:                                        "a Talos release such as v1.14.7, without a suffix",
	`^v1\.[0-9]{1,3}\.[0-9]{1,3}(-[0-9A-Za-z.-]+)?$`:                      "a Talos version such as v1.14.7",
	`^https?://[^@\s]+$`:                                                  "a URL such as https://example.com/path, without a user",
	`^https://[^/@?#]+/?$`:                                                "a URL such as https://k8s.example.com:6443, without a path",
	`^(https|grpc)://[^@\s]+$`:                                            "a URL that begins with https:// or grpc://, without a user",
	`^[A-Za-z0-9.-]+(:[0-9]{1,5})?(/[A-Za-z0-9._-]+)*$`:                   "a registry such as registry.example.com:5000/path, without https://",
	`^(\*|[A-Za-z0-9.-]+(:[0-9]{1,5})?|\[[0-9a-fA-F:]+\](:[0-9]{1,5})?)$`: "a host such as registry.example.com:5000, without https://, or *",
	`^[0-9a-f]{64}$`:                                                      "the ID of a schematic, which has 64 hexadecimal digits",
	`^[a-z0-9._-]+(/[a-z0-9._-]+)+$`:                                      "an official name such as siderolabs/iscsi-tools, without a version",
	`^https?://[A-Za-z0-9.-]+(:[0-9]{1,5})?$`:                             "a URL such as https://factory.example.com, without a user or a path",
	`^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`:                "a UUID such as 4c4c4544-0042-4d10-8051-b4c04f564433",
	`^[A-Za-z0-9+/]{43}=$`:                                                "the fingerprint that Talos prints on the console, which has 44 characters",
	`^/dev/[A-Za-z0-9._/:+-]+$`:                                           "the path of a device such as /dev/nvme0n1",
	`^[A-Z][A-Za-z0-9]*$`:                                                 "the kind of a document such as KubeletConfig, or Config for the legacy document",
	`^(/([^/~]|~[01])+)+$`:                                                "a path that begins with /, such as /provisioning/minSize (a JSON Pointer)",
}

// quantity is the pattern of resource.Quantity.
const quantity = `^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$`

// formOf rewrites a pattern mismatch message to describe the expected format. It returns false for other messages.
func formOf(message string) (string, bool) {
	pattern, ok := strings.CutPrefix(message, "should match '")
	if !ok {
		return "", false
	}

	if form, ok := forms[strings.TrimSuffix(pattern, "'")]; ok {
		return "must be " + form, true
	}

	return "has an invalid format", true
}
