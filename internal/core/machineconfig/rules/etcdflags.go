// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	xmaps "github.com/siderolabs/gen/maps"
	"github.com/siderolabs/talos/pkg/machinery/config/config"

	"github.com/maesh-dev/ichor/internal/core/text/suggest"
)

type etcdValue struct {
	words string
	fits  func(string) bool
}

var (
	etcdText     = etcdValue{"text", func(string) bool { return true }}
	etcdBoolean  = etcdValue{"true or false", func(value string) bool { _, err := strconv.ParseBool(value); return err == nil }}
	etcdDuration = etcdValue{"a duration such as 10s or 1h30m", func(value string) bool { _, err := time.ParseDuration(value); return err == nil }}

	// A negative value disables the quota. No other flag is known to support one.
	etcdSigned    = etcdValue{wholeWithoutUnit, func(value string) bool { _, err := strconv.ParseInt(value, 0, 64); return err == nil }}
	etcdNumber    = etcdValue{wholeWithoutUnit, func(value string) bool { _, err := strconv.ParseUint(value, 0, 63); return err == nil }}
	etcdListen    = etcdValue{"URLs with an IP address and a port, such as http://0.0.0.0:2381", areListenURLs}
	etcdOrigins   = etcdValue{"* alone, or URLs with a port and no path, such as https://ui.example.com:443", areOrigins}
	etcdLevels    = etcdValue{"one of " + strings.Join(etcdLogLevels, ", "), isLevel}
	etcdTLS       = etcdOneOf("TLS1.2", "TLS1.3")
	etcdRetention = etcdValue{"a number of hours or revisions, or with the mode periodic a duration such as 1h", isRetention}
	etcdCiphers   = etcdValue{"names of cipher suites, such as TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", isCiphers}
	etcdFeatures  = etcdValue{"the names of its feature gates with true or false, such as InitialCorruptCheck=true; they are " + strings.Join(etcdGates, ", "), isGates}
)

const wholeWithoutUnit = "a whole number without unit"

func etcdOneOf(words ...string) etcdValue {
	return etcdValue{"one of " + strings.Join(words, ", "), func(value string) bool { return slices.Contains(words, value) }}
}

// areOrigins reports whether value is "*" or a list of CORS origins. etcd parses them as addresses, which need a port.
func areOrigins(value string) bool {
	return value == "*" || !slices.ContainsFunc(strings.Split(value, ","), func(origin string) bool { return !isOrigin(origin) })
}

func isOrigin(origin string) bool {
	parsed, err := url.Parse(strings.TrimSpace(origin))
	if err != nil {
		return false
	}

	_, _, portErr := net.SplitHostPort(parsed.Host)
	isSocket := parsed.Scheme == "unix" || parsed.Scheme == "unixs"
	isWeb := parsed.Scheme == "http" || parsed.Scheme == "https"

	return isSocket || (isWeb && portErr == nil && parsed.Path == "")
}

var etcdLogLevels = []string{"debug", "info", "warn", "error", "panic", "fatal"}

func isLevel(value string) bool { return slices.Contains(etcdLogLevels, strings.ToLower(value)) }

// areListenURLs reports whether value is a list of valid listen URLs. etcd accepts no hostname other than localhost.
func areListenURLs(value string) bool {
	for each := range strings.SplitSeq(value, ",") {
		parsed, err := url.Parse(strings.TrimSpace(each))
		if err != nil || (parsed.Scheme != "http" && parsed.Scheme != "https") || parsed.Path != "" || parsed.Port() == "" {
			return false
		}

		if host := parsed.Hostname(); host != "localhost" && net.ParseIP(host) == nil {
			return false
		}
	}

	return true
}

func isRetention(value string) bool { return etcdNumber.fits(value) || etcdDuration.fits(value) }

func isNoNumber(value string) bool { return !etcdNumber.fits(value) }

func isCiphers(value string) bool {
	return !slices.ContainsFunc(strings.Split(value, ","), func(name string) bool { return !isCipher(name) })
}

// etcdGates lists the feature gates of etcd 3.6. With etcd 3.7, Talos manages the gates.
var etcdGates = []string{
	"CompactHashCheck", "InitialCorruptCheck", "LeaseCheckpoint", "LeaseCheckpointPersist", "SetMemberLocalAddr", "StopGRPCServiceOnDefrag",
	"TxnModeWriteWithSharedBuffer",
}

func isGates(value string) bool {
	known := slices.Concat(etcdGates, []string{"AllAlpha", "AllBeta"})

	for each := range strings.SplitSeq(value, ",") {
		name, on, _ := strings.Cut(strings.TrimSpace(each), "=")
		if !etcdBoolean.fits(on) || !slices.Contains(known, name) {
			return false
		}
	}

	return true
}

// etcdFlags lists the user-settable flags common to etcd 3.6 and 3.7, excluding Talos-managed and forbidden ones. An
// unknown flag or invalid value would stop etcd from starting on each member in turn.
var etcdFlags = map[string]etcdValue{
	"auth-token": etcdText, "auth-token-ttl": etcdNumber,
	"auto-compaction-mode": etcdOneOf("periodic", "revision"), "auto-compaction-retention": etcdRetention,
	"backend-batch-interval": etcdDuration, "backend-batch-limit": etcdNumber, "backend-bbolt-freelist-type": etcdOneOf("array", "map"),
	"bcrypt-cost": etcdNumber, "bootstrap-defrag-threshold-megabytes": etcdNumber,
	"cipher-suites": etcdCiphers, "client-cert-allowed-hostname": etcdText, "client-crl-file": etcdText,
	"compact-hash-check-time": etcdDuration, "compaction-batch-limit": etcdNumber, "compaction-sleep-interval": etcdDuration,
	"corrupt-check-time": etcdDuration, "cors": etcdOrigins,
	"distributed-tracing-address": etcdText, "distributed-tracing-instance-id": etcdText, "distributed-tracing-sampling-rate": etcdNumber,
	"distributed-tracing-service-name": etcdText, "downgrade-check-time": etcdDuration,
	"election-timeout": etcdNumber, "enable-distributed-tracing": etcdBoolean, "enable-grpc-gateway": etcdBoolean,
	"enable-log-rotation": etcdBoolean, "enable-pprof": etcdBoolean,
	"feature-gates":           etcdFeatures,
	"grpc-keepalive-interval": etcdDuration, "grpc-keepalive-min-time": etcdDuration, "grpc-keepalive-timeout": etcdDuration,
	"heartbeat-interval": etcdNumber, "host-whitelist": etcdText,
	"initial-election-tick-advance": etcdBoolean,
	"listen-client-http-urls":       etcdListen, "listen-metrics-urls": etcdListen,
	"log-format": etcdOneOf("json", "console"), "log-level": etcdLevels, "log-outputs": etcdText,
	"log-rotation-config-json": etcdText, "logger": etcdOneOf("zap"),
	"max-concurrent-streams": etcdNumber, "max-learners": etcdNumber, "max-request-bytes": etcdNumber, "max-snapshots": etcdNumber,
	"max-txn-ops": etcdNumber, "max-wals": etcdNumber, "memory-mlock": etcdBoolean, "metrics": etcdOneOf("basic", "extensive"),
	"peer-cert-allowed-cn": etcdText, "peer-cert-allowed-hostname": etcdText, "peer-crl-file": etcdText,
	"peer-skip-client-san-verification": etcdBoolean, "pre-vote": etcdBoolean,
	"quota-backend-bytes": etcdSigned,
	"raft-read-timeout":   etcdDuration, "raft-write-timeout": etcdDuration,
	"self-signed-cert-validity": etcdNumber, "snapshot-catchup-entries": etcdNumber, "snapshot-count": etcdNumber,
	"socket-reuse-address": etcdBoolean, "socket-reuse-port": etcdBoolean, "strict-reconfig-check": etcdBoolean,
	"tls-max-version": etcdOneOf("", "TLS1.2", "TLS1.3"), "tls-min-version": etcdTLS,
	"unsafe-no-fsync":        etcdBoolean,
	"v2-deprecation":         etcdOneOf("write-only", "write-only-skip-check", "write-only-drop-data", "gone"),
	"warning-apply-duration": etcdDuration, "warning-unary-request-duration": etcdDuration, "watch-progress-notify-interval": etcdDuration,
}

// experimental is the prefix of the etcd 3.6 flags that etcd 3.7 removed.
const experimental = "experimental-"

// etcdGateOf maps experimental etcd 3.6 flags to the feature gates that replace them.
var etcdGateOf = map[string]string{
	"experimental-compact-hash-check-enabled":        "CompactHashCheck",
	"experimental-enable-lease-checkpoint":           "LeaseCheckpoint",
	"experimental-enable-lease-checkpoint-persist":   "LeaseCheckpointPersist",
	"experimental-initial-corrupt-check":             "InitialCorruptCheck",
	"experimental-stop-grpc-service-on-defrag":       "StopGRPCServiceOnDefrag",
	"experimental-txn-mode-write-with-shared-buffer": "TxnModeWriteWithSharedBuffer",
}

// etcdExperimental lists the experimental flags that were renamed by dropping the prefix.
var etcdExperimental = []string{
	"bootstrap-defrag-threshold-megabytes", "compact-hash-check-time", "compaction-batch-limit", "compaction-sleep-interval", "corrupt-check-time",
	"distributed-tracing-address", "distributed-tracing-instance-id", "distributed-tracing-sampling-rate", "distributed-tracing-service-name",
	"downgrade-check-time", "enable-distributed-tracing", "memory-mlock", "peer-skip-client-san-verification", "snapshot-catchup-entries",
	"warning-apply-duration", "warning-unary-request-duration",
}

// experimentalFlagAdvice returns migration advice and the value type for an experimental flag that etcd 3.7 removed.
func experimentalFlagAdvice(flag string) (advice string, takes etcdValue, known bool) {
	if _, gate := etcdGateOf[flag]; gate {
		return "remove it, because Talos manages etcd's feature gates since 1.14", etcdBoolean, true
	}

	if name, cut := strings.CutPrefix(flag, experimental); cut && slices.Contains(etcdExperimental, name) {
		return "write " + name + ", which etcd 3.6 and 3.7 both support", etcdFlags[name], true
	}

	return "", etcdValue{}, false
}

// etcdArgs finds unknown etcd flags and invalid values.
func (m *Machine) etcdArgs(documents []config.Document) []Finding {
	image := etcdImageOf(documents)
	if err := m.checkEtcdImage(image); err != nil {
		return []Finding{{Document: legacyID, Field: "/cluster/etcd/image", Err: err}}
	}

	running := m.etcdVersion(image)
	since114 := m.Talos.Contract().AtLeast(14)
	args := etcdArgsOf(documents)

	var findings []Finding

	for _, flag := range slices.Sorted(maps.Keys(args)) {
		// Other rules report these flags, including managedBefore114.
		if !flagName.MatchString(flag) || slices.Contains(reservedEtcdFlags, flag) || rejectedEtcdFlag(flag, args[flag]) {
			continue
		}

		err := checkEtcdFlag(flag, args[flag], running)

		switch {
		case since114 && slices.Contains(managedSince114, flag):
			err = errManagedEtcdFlag
		case flag == "feature-gates" && err == nil:
			err = checkGateNotSetByFlag(args)
		// The compaction mode determines how the retention is parsed.
		case flag == "auto-compaction-retention" && slices.Contains(args["auto-compaction-mode"], "revision") && slices.ContainsFunc(args[flag], isNoNumber):
			err = errors.New("must be a number of revisions in revision mode, or etcd would not start")
		}

		if err != nil {
			findings = append(findings, Finding{Document: legacyID, Field: etcdComponent.legacyPointer + flag, Err: err})
		}
	}

	return findings
}

// checkEtcdFlag returns an error if etcd would not start with the flag. For an unknown etcd version, it checks only the
// values of known flags.
func checkEtcdFlag(flag string, values []string, running string) error {
	takes, known := etcdFlags[flag]

	if !known {
		var advice string

		advice, takes, known = experimentalFlagAdvice(flag)

		switch {
		case running == "":
			return nil
		case !known:
			return unknownEtcdFlag(flag, running)
		case running != etcd36:
			return fmt.Errorf("was removed in etcd %s, which would not start with it: %s", running, advice)
		}
	}

	for _, value := range values {
		if !takes.fits(value) {
			return fmt.Errorf("is %q, but etcd requires %s, or it would not start", value, takes.words)
		}
	}

	return nil
}

func unknownEtcdFlag(flag, running string) error {
	if near := suggest.Nearest(flag, slices.Sorted(maps.Keys(etcdFlags))); near != "" {
		return fmt.Errorf("etcd %s has no such flag, and would not start: did you mean %s?", running, near)
	}

	return fmt.Errorf("etcd %s has no such flag, and would not start: remove it", running)
}

// EtcdFlags returns all known etcd 3.6 flags, both allowed and reserved.
func EtcdFlags() []string {
	names := slices.Concat(slices.Collect(maps.Keys(etcdFlags)), reservedEtcdFlags, slices.Collect(maps.Keys(etcdGateOf)), managedBefore114)

	for _, name := range slices.Concat(etcdExperimental, []string{"initial-advertise-peer-urls", "advertise-client-urls"}) {
		// The list already has the renamed flag, so add its old name. The two advertise flags have only one name.
		if _, there := etcdFlags[name]; there {
			name = experimental + name
		}

		names = append(names, name)
	}

	slices.Sort(names)

	return names
}

// EtcdRefuses reports, for each user-settable flag, whether the value is rejected.
func EtcdRefuses(value string) map[string]bool {
	return xmaps.Map(etcdFlags, func(flag string, takes etcdValue) (string, bool) { return flag, !takes.fits(value) })
}
