// SPDX-License-Identifier: Apache-2.0

package up

import (
	"fmt"
	"os"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/cert"

	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// usage returns how to use the cluster's credentials, and when they expire.
func (o Options) usage() string {
	return fmt.Sprintf("To use the cluster:\n\n  export KUBECONFIG=%s%s\n  export TALOSCONFIG=%s%s\n",
		o.State.Path(local.KubeconfigFile), o.validity(local.KubeconfigFile), o.State.Path(local.TalosconfigFile), o.validity(local.TalosconfigFile))
}

// validity returns a shell comment with the expiry date of a credentials file, or "" if that is unknown.
func (o Options) validity(file string) string {
	if expiry := o.expiry(file); !expiry.IsZero() {
		return "  # expires on " + expiry.Local().Format(time.DateOnly)
	}

	return ""
}

// expiry returns when the client certificate in the state's kubeconfig or talosconfig expires. It is zero without one.
func (o Options) expiry(file string) time.Time {
	content, err := os.ReadFile(o.State.Path(file))
	if err != nil {
		return time.Time{}
	}

	if file == local.TalosconfigFile {
		expiry, _ := secrets.TalosconfigExpiry(content, o.Folder.Cluster.Name) // An error leaves it zero.

		return expiry
	}

	config, err := clientcmd.RESTConfigFromKubeConfig(content)
	if err != nil {
		return time.Time{}
	}

	certificates, err := cert.ParseCertsPEM(config.CertData)
	if err != nil {
		return time.Time{}
	}

	return certificates[0].NotAfter
}
