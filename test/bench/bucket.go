// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/internal/cli/command/etcdbackup"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/framework/scale"
)

const (
	listedSnapshots = 10000
	maxListSeconds  = 2
)

// measureBucket runs etcd list and etcd restore in this process. The restore ends at the search for the cluster's CA,
// after it has downloaded the snapshot and read it four times: a simulated node would keep the upload in memory.
func measureBucket(ctx context.Context, _ sizes) ([]result, error) {
	bucket := httptest.NewServer(http.HandlerFunc(serveSnapshots))
	defer bucket.Close()

	var out bytes.Buffer

	meta := metav1.ObjectMeta{Namespace: "ns", Name: "c"}
	tcp := &controlplanev1.TalosControlPlane{}
	bundle := nodeopstest.NewBundleSecret()
	bundle.Namespace = meta.Namespace
	bundle.Name = secrets.BundleName(meta.Name)
	credentials := &corev1.Secret{ObjectMeta: meta, Data: map[string][]byte{"accessKeyID": []byte("id"), "secretAccessKey": []byte("key")}}
	tcp.Spec.NodeOperations.EtcdSnapshot.S3 = controlplanev1.S3Target{
		Endpoint: bucket.URL, Bucket: "backups", Region: "region", CredentialsSecretRef: &corev1.LocalObjectReference{Name: meta.Name},
	}

	c := fake.NewClientBuilder().WithScheme(input.NewScheme()).WithObjects(bundle, credentials).Build()
	etcd := &etcdbackup.Etcd{Client: c, Cluster: &clusterv1.Cluster{ObjectMeta: meta}, ControlPlane: tcp, Out: &out}

	began := time.Now()
	if err := etcd.List(ctx); err != nil || strings.Count(out.String(), " MiB ") != listedSnapshots {
		return nil, errors.Join(errors.New("not all snapshots were listed"), err)
	}

	results := []result{limited("List 10,000 etcd snapshots", time.Since(began).Seconds(), "s", maxListSeconds, "")}

	for _, mebibytes := range []int{64, 1024} {
		debug.FreeOSMemory()

		before, beforeErr := scale.OwnMemory(os.Getpid())
		watch := scale.WatchPeak(os.Getpid())
		ended := etcd.Restore(ctx, snapshotOf(mebibytes), etcdbackup.RestoreOptions{})
		peak, err := watch.End()

		if err := errors.Join(beforeErr, err); err != nil || !strings.Contains(fmt.Sprint(ended), "does not contain the Kubernetes CA") {
			return nil, errors.Join(errors.New("the restore did not read the whole snapshot"), ended, err)
		}

		name := fmt.Sprintf("Fetch and check a snapshot of %d MiB: added memory", mebibytes)
		results = append(results, limited(name, float64(max(peak, before)-before)/megabyte, mega, maxSnapshotMegabytes, ""))
	}

	return results, nil
}

// snapshotOf returns a name whose time tells serveSnapshots the size.
func snapshotOf(mebibytes int) string {
	return snapshot.Info{Origin: snapshot.NewOrigin("id", "cp"), Taken: time.Unix(int64(mebibytes), 0), Kubernetes: "v1.36.1", Talos: "v1.14.1"}.Name()
}

// serveSnapshots is a bucket of generated snapshots, which it lists in pages as S3 does.
func serveSnapshots(w http.ResponseWriter, request *http.Request) {
	const mebibyte, page = 1 << 20, 1000

	if info, ok := snapshot.ParseName(path.Base(request.URL.Path)); ok {
		w.Header().Set("Last-Modified", info.Taken.Format(http.TimeFormat))
		w.Header().Set("Content-Length", strconv.FormatInt(info.Taken.Unix()*mebibyte+sha256.Size, 10))

		hash := sha256.New()
		chunk := make([]byte, mebibyte)
		for range info.Taken.Unix() {
			_, _ = io.MultiWriter(w, hash).Write(chunk)
		}

		_, _ = w.Write(hash.Sum(nil))

		return
	}

	first, _ := strconv.Atoi(request.URL.Query().Get("continuation-token"))
	fmt.Fprintf(w, "<ListBucketResult><IsTruncated>%t</IsTruncated><NextContinuationToken>%d</NextContinuationToken>", first+page < listedSnapshots, first+page)

	for i := first; i < first+page; i++ {
		fmt.Fprintf(w, "<Contents><Key>ns/c/%s</Key><Size>%d</Size></Contents>", snapshotOf(i), i*mebibyte)
	}

	fmt.Fprint(w, "</ListBucketResult>")
}
