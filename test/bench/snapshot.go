// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	snapshotBytes        = 1 << 30
	maxSnapshotMegabytes = 100
)

// measureSnapshot measures how far the manager's memory rises while it streams a large snapshot from a node to an S3
// endpoint that discards it. S3 needs more memory than a directory, because it buffers a part.
func measureSnapshot(ctx context.Context, _ sizes) ([]result, error) {
	var received atomic.Int64

	bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		n, _ := io.Copy(io.Discard, request.Body)
		received.Add(n)
		fmt.Fprint(w, "<Result><Bucket>backups</Bucket><UploadId>1</UploadId></Result>")
	}))
	defer bucket.Close()

	return withOperations(ctx, 0, func(o *operations) ([]result, error) {
		o.Farm.World(o.key).Nodes()[0].SetFaults(talossim.Faults{SnapshotBytes: snapshotBytes})

		tcp := &controlplanev1.TalosControlPlane{ObjectMeta: metav1.ObjectMeta{Namespace: o.key.Namespace, Name: "cp"}}
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "s3"}, StringData: map[string]string{"accessKeyID": "id", "secretAccessKey": "key"}}
		patch := fmt.Appendf(nil, `{"spec":{"nodeOperations":{"etcdSnapshot":{"mode":"Scheduled","schedule":"0 0 1 1 *",
			"s3":{"endpoint":%q,"bucket":"backups","credentialsSecretRef":{"name":"s3"}}}}}}`, bucket.URL)

		before, err := scale.MemoryOf(o.ControlPlane.PID())
		if err := errors.Join(err, o.create(ctx, secret), o.Client.Patch(ctx, tcp, client.RawPatch(types.MergePatchType, patch))); err != nil {
			return nil, err
		}

		err = wait.PollUntilContextTimeout(ctx, clusterPoll, operationsTimeout, true, func(ctx context.Context) (bool, error) {
			err := o.Client.Get(ctx, client.ObjectKeyFromObject(tcp), tcp)

			return tcp.Status.EtcdSnapshot != controlplanev1.EtcdSnapshotStatus{}, err
		})
		if status := tcp.Status.EtcdSnapshot; err != nil || status.Failure != "" || received.Load() < snapshotBytes {
			return nil, errors.Join(fmt.Errorf("the snapshot ended after %d bytes: %s", received.Load(), status.Failure), err)
		}

		after, err := scale.MemoryOf(o.ControlPlane.PID())

		return []result{limited("1 GiB etcd snapshot: added memory", float64(after.Peak-before.Resident)/megabyte, mega, maxSnapshotMegabytes, "")}, err
	})
}
