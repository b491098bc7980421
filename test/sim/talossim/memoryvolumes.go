// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	inmemoryruntime "sigs.k8s.io/cluster-api/test/infrastructure/inmemory/pkg/runtime"
)

// withPersistentVolumes adds creating and listing PersistentVolumes, which Cluster API's in-memory API lacks.
func withPersistentVolumes(upstream http.Handler, store inmemoryruntime.Client) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", upstream)
	mux.HandleFunc("GET /api/v1", func(w http.ResponseWriter, r *http.Request) {
		recorded, list := httptest.NewRecorder(), &metav1.APIResourceList{}
		upstream.ServeHTTP(recorded, r)
		err := json.Unmarshal(recorded.Body.Bytes(), list)
		list.APIResources = append(list.APIResources, metav1.APIResource{Name: "persistentvolumes", Kind: "PersistentVolume", Verbs: []string{"create", "list"}})
		respond(w, list, err)
	})
	mux.HandleFunc("GET /api/v1/persistentvolumes", func(w http.ResponseWriter, r *http.Request) {
		list := &corev1.PersistentVolumeList{}
		respond(w, list, store.List(r.Context(), list))
	})
	mux.HandleFunc("POST /api/v1/persistentvolumes", func(w http.ResponseWriter, r *http.Request) {
		created := &corev1.PersistentVolume{}
		body, err := io.ReadAll(r.Body)
		if err == nil {
			_, _, err = clientgoscheme.Codecs.UniversalDeserializer().Decode(body, nil, created)
		}
		if err == nil {
			err = store.Create(r.Context(), created)
		}
		respond(w, created, err)
	})
	return mux
}

func respond(w http.ResponseWriter, object any, err error) {
	w.Header().Set("Content-Type", "application/json")
	if err == nil {
		err = json.NewEncoder(w).Encode(object)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}
