// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/component-base/logs"
	logsv1 "k8s.io/component-base/logs/api/v1"
	_ "k8s.io/component-base/logs/json/register" // --logging-format=json
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/feature"
	"sigs.k8s.io/cluster-api/util/flags"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

const maxPort = 65535

// Options are the settings that every manager has. NewOptions gives the defaults.
type Options struct {
	// Namespace that is watched. Empty: all.
	Namespace string

	// WatchFilter is the value of the label cluster.x-k8s.io/watch-filter on the objects that are reconciled. Empty: all.
	WatchFilter string

	// Concurrency is how many objects of the manager's main kind are reconciled at once.
	Concurrency int

	// SyncPeriod is the interval at which unchanged objects are reconciled.
	SyncPeriod time.Duration

	// LeaderElect enables leader election. The Lease is in LeaseNamespace, which defaults to the pod's namespace.
	LeaderElect                         bool
	LeaseNamespace                      string
	LeaseDuration, RenewDeadline, Retry time.Duration

	// HealthAddress serves /healthz and /readyz.
	HealthAddress string

	// WithoutWebhooks is set by a manager that serves none. It then has no flags for them, and needs no certificate.
	WithoutWebhooks bool

	// WebhookPort serves the webhooks, with the certificate and key in two files of WebhookCertDir.
	WebhookPort                     int
	WebhookCertDir                  string
	WebhookCertName, WebhookKeyName string

	// WebhookHost is the address that serves the webhooks. Empty: all.
	WebhookHost string

	// WebhookClientCAName is the file in WebhookCertDir with the CA whose clients are accepted. Empty: all clients.
	WebhookClientCAName string

	// KubeAPIQPS and KubeAPIBurst limit the requests to the API server.
	KubeAPIQPS   float32
	KubeAPIBurst int

	// Diagnostics is the endpoint for metrics and profiles, and the TLS settings of that and of the webhooks.
	Diagnostics flags.ManagerOptions

	kinds string
	logs  *logs.Options
}

// NewOptions returns the defaults. kinds names the manager's main kind in the plural, for example "TalosConfigs".
func NewOptions(kinds string) *Options {
	return &Options{
		kinds:         kinds,
		Concurrency:   1,
		SyncPeriod:    10 * time.Minute,
		LeaseDuration: 15 * time.Second,
		RenewDeadline: 10 * time.Second,
		Retry:         2 * time.Second,
		HealthAddress: ":9440",

		WebhookPort:     webhook.DefaultPort,
		WebhookCertDir:  "/tmp/k8s-webhook-server/serving-certs/",
		WebhookCertName: "tls.crt",
		WebhookKeyName:  "tls.key",

		KubeAPIQPS:   100,
		KubeAPIBurst: 200,
		logs:         logs.NewOptions(),
	}
}

func (o *Options) logOptions() *logs.Options { return o.logs }

// AddFlags adds a flag for each setting. The names are those of Cluster API's own managers.
func (o *Options) AddFlags(set *pflag.FlagSet) {
	logsv1.AddFlags(o.logs, set)

	set.StringVar(&o.Namespace, "namespace", o.Namespace,
		"Namespace to watch. If unset, the manager watches all namespaces.")
	set.StringVar(&o.WatchFilter, "watch-filter", o.WatchFilter,
		fmt.Sprintf("Reconcile only the %s whose %s label has this value. If unset, all are reconciled.", o.kinds, clusterv1.WatchLabel))
	set.IntVar(&o.Concurrency, "concurrency", o.Concurrency,
		fmt.Sprintf("Number of %s to reconcile concurrently.", o.kinds))
	set.DurationVar(&o.SyncPeriod, "sync-period", o.SyncPeriod,
		fmt.Sprintf("Interval at which unchanged %s are reconciled.", o.kinds))

	set.BoolVar(&o.LeaderElect, "leader-elect", o.LeaderElect,
		"Enable leader election, so that only one manager replica is active.")
	set.StringVar(&o.LeaseNamespace, "leader-elect-namespace", o.LeaseNamespace,
		"Namespace of the leader election Lease. Defaults to the manager's namespace.")
	set.DurationVar(&o.LeaseDuration, "leader-elect-lease-duration", o.LeaseDuration,
		"How long standby replicas wait before taking over a lease that is not renewed.")
	set.DurationVar(&o.RenewDeadline, "leader-elect-renew-deadline", o.RenewDeadline,
		"How long the leader tries to renew its lease before it gives up.")
	set.DurationVar(&o.Retry, "leader-elect-retry-period", o.Retry,
		"Interval between attempts to acquire or renew the lease.")

	set.StringVar(&o.HealthAddress, "health-addr", o.HealthAddress,
		"Bind address for /healthz and /readyz.")

	if !o.WithoutWebhooks {
		o.addWebhookFlags(set)
	}

	set.Float32Var(&o.KubeAPIQPS, "kube-api-qps", o.KubeAPIQPS,
		"Maximum requests per second to the API server.")
	set.IntVar(&o.KubeAPIBurst, "kube-api-burst", o.KubeAPIBurst,
		"Maximum burst of requests to the API server.")

	flags.AddManagerOptions(set, &o.Diagnostics)
	set.Lookup("diagnostics-address").Usage = "Bind address for metrics, profiles and the endpoint that changes the log level. " +
		"Requests need HTTPS, authentication and authorization. With --insecure-diagnostics, only metrics are served, over plain HTTP."

	feature.MutableGates.AddFlag(set)
}

func (o *Options) addWebhookFlags(set *pflag.FlagSet) {
	set.IntVar(&o.WebhookPort, "webhook-port", o.WebhookPort,
		"Webhook server port.")
	set.StringVar(&o.WebhookCertDir, "webhook-cert-dir", o.WebhookCertDir,
		"Directory containing the webhook certificate and key, which are reloaded when they change.")
	set.StringVar(&o.WebhookCertName, "webhook-cert-name", o.WebhookCertName,
		"Certificate file name in --webhook-cert-dir.")
	set.StringVar(&o.WebhookKeyName, "webhook-key-name", o.WebhookKeyName,
		"Key file name in --webhook-cert-dir.")
	set.StringVar(&o.WebhookHost, "webhook-host", o.WebhookHost,
		"Address that the webhook server listens on. If unset, it listens on all addresses.")
	set.StringVar(&o.WebhookClientCAName, "webhook-client-ca-name", o.WebhookClientCAName,
		"File name of a CA in --webhook-cert-dir. If it is set, clients need a certificate from that CA.")
}

// keepCacheGatesOn overrides --feature-gates for the two gates with which Cluster API's controllers wait for their own
// writes. Without them, a stale cache could have a Machine created twice.
func keepCacheGatesOn() error {
	if feature.Gates.Enabled(feature.ReconcilerRateLimiting) && feature.Gates.Enabled(feature.PriorityQueue) {
		return nil
	}

	ctrl.Log.Info("Keeping the feature gates ReconcilerRateLimiting and PriorityQueue on, because the controllers need them")

	return feature.MutableGates.Set("ReconcilerRateLimiting=true,PriorityQueue=true")
}

// Validate reports invalid settings by flag name.
func (o *Options) Validate() error {
	errs := append(checkVerbosities(o.logs), AtLeast("concurrency", o.Concurrency, 1), AtLeast("sync-period", o.SyncPeriod, time.Second))

	if o.WebhookPort < 1 || o.WebhookPort > maxPort {
		errs = append(errs, fmt.Errorf("--webhook-port is %d: set a port from 1 to %d", o.WebhookPort, maxPort))
	}

	if o.KubeAPIQPS > 0 {
		errs = append(errs, AtLeast("kube-api-burst", o.KubeAPIBurst, 1))
	}

	if o.LeaderElect && (o.LeaseDuration <= o.RenewDeadline || o.RenewDeadline <= o.Retry) {
		errs = append(errs, fmt.Errorf("--leader-elect-lease-duration (%s) must be longer than --leader-elect-renew-deadline (%s), which must "+
			"be longer than --leader-elect-retry-period (%s)", o.LeaseDuration, o.RenewDeadline, o.Retry))
	}

	return errors.Join(errs...)
}

// AtLeast rejects a flag whose value is below the minimum.
func AtLeast[T int | time.Duration](flag string, value, minimum T) error {
	if value < minimum {
		return fmt.Errorf("--%s is %v: set at least %v", flag, value, minimum)
	}

	return nil
}

// LeaseName returns the name of the Lease with which a manager elects its leader.
func LeaseName(manager string) string { return manager + "-leader-election" }
