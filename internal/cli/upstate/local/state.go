// SPDX-License-Identifier: Apache-2.0

package local

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/blang/semver/v4"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/load/secretsfile"
	"github.com/maesh-dev/ichor/internal/cli/upstate/checkout"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
)

// Format is the version of the state directory's layout. Raise it with a migration when an older release could not use
// the directory, such as for a new minor version of etcd or a new storage version of a CRD.
const Format = 1

// Files in a state directory that users read.
const (
	KubeconfigFile           = "kubeconfig"
	TalosconfigFile          = "talosconfig"
	ManagementKubeconfigFile = "management.kubeconfig"
	SecretsFile              = "secrets.yaml"
	LogDirectory             = "logs"
)

const (
	recordFile = "state.json"
	lockFile   = "lock"
)

// Record is what the state holds besides etcd's data.
type Record struct {
	Format int `json:"format"`

	// Version is that of the last Ichor that used the state.
	Version string `json:"version,omitempty"`

	// Created is set after the Cluster is stored and before any TalosHost. If it is missing then, it was moved or deleted.
	Created bool `json:"created,omitempty"`

	// Starting is true from then until a run has found the system pods of the new cluster available.
	Starting bool `json:"starting,omitempty"`

	// Settled is the version of Ichor whose run left nothing to do. It is empty once a command may have changed anything.
	Settled string `json:"settled,omitempty"`

	// Foreign is true from when the state was read from the cluster until the user has accepted a run with it.
	Foreign bool `json:"foreign,omitempty"`

	// Addresses are those of the folder's hosts, by which the state is found after an edit of the endpoint.
	Addresses []string `json:"addresses,omitempty"`

	// Objects are those that were applied, or were about to be.
	Objects []Entry `json:"objects,omitempty"`

	// History tells an older folder from a newer one.
	History checkout.History `json:"history,omitzero"`
}

// Entry is an applied object.
type Entry struct {
	manifest.Ref

	APIVersion string `json:"apiVersion"`
	File       string `json:"file"`

	// Digest is that of the manifest. It is empty until the manifest is applied.
	Digest string `json:"digest,omitempty"`

	// Keep is true for an object that is not expected to stay in the folder, and is never pruned.
	Keep bool `json:"keep,omitempty"`
}

// State is the state directory of one Cluster.
type State struct {
	Dir string
	Record

	version string
	lock    *os.File
}

// Find reads the state of a Cluster, and creates nothing. The directory depends on the Cluster's name and endpoint, so
// all copies of its folder share it. It stays when the endpoint moves, and then has some of the hosts' addresses. version
// is that of this binary.
func Find(cluster *clusterv1.Cluster, version string, addresses ...string) (*State, error) {
	root := os.Getenv("XDG_STATE_HOME")
	if !filepath.IsAbs(root) {
		home, err := os.UserHomeDir()
		if err != nil {
			return nil, fmt.Errorf("find the state directory: %w; set XDG_STATE_HOME", err)
		}

		root = filepath.Join(home, ".local", "state")
	}

	name := strings.Join([]string{cluster.Namespace, cluster.Name, cluster.Spec.ControlPlaneEndpoint.Host}, "_")
	state := &State{Dir: filepath.Join(root, "ichor", strings.NewReplacer("/", "-", ":", "-").Replace(name)), version: version}

	if err := state.read(); err != nil || state.Created {
		return state, err
	}

	for _, dir := range state.Siblings() {
		moved := &State{Dir: dir, version: version}
		if err := moved.read(); slices.ContainsFunc(moved.Addresses, func(address string) bool { return slices.Contains(addresses, address) }) {
			return moved, err
		}
	}

	return state, nil
}

const endpointFile = "endpoint"

// Endpoint returns the one that the nodes used during the last run. It is the zero value if that is unknown.
func (s *State) Endpoint() clusterv1.APIEndpoint {
	content, _ := os.ReadFile(s.Path(endpointFile)) // It only saves an attempt.

	return apiendpoint.Parse(string(content))
}

// SetEndpoint stores the result of Endpoint.
func (s *State) SetEndpoint(endpoint clusterv1.APIEndpoint) error {
	return s.Write(endpointFile, []byte(apiendpoint.URL(endpoint)))
}

// Siblings returns the other state directories for this Cluster's name, which have another endpoint.
func (s *State) Siblings() []string {
	withoutEndpoint := s.Dir[:strings.LastIndex(s.Dir, "_")+1]
	records, _ := filepath.Glob(filepath.Join(withoutEndpoint+"*", recordFile)) // An invalid pattern has no matches.

	var siblings []string

	for _, record := range records {
		sibling := &State{Dir: filepath.Dir(record)}
		if sibling.Dir != s.Dir && (sibling.read() != nil || sibling.Created) {
			siblings = append(siblings, sibling.Dir)
		}
	}

	return siblings
}

// Path returns the path of a file in the state directory.
func (s *State) Path(name string) string { return filepath.Join(s.Dir, name) }

func (s *State) read() (err error) {
	s.Record, err = s.Saved()

	return err
}

// Saved returns the Record as it was last saved. Any goroutine may call it.
func (s *State) Saved() (Record, error) {
	content, err := os.ReadFile(s.Path(recordFile))
	if errors.Is(err, fs.ErrNotExist) {
		return Record{}, nil
	} else if err != nil {
		return Record{}, err
	}

	return s.parse(content, "state "+s.Dir)
}

func (s *State) parse(content []byte, source string) (r Record, err error) {
	// A newer format may have other types, but json.Unmarshal still fills in the rest.
	switch err := json.Unmarshal(content, &r); {
	case r.Format > Format:
		return r, fmt.Errorf("%s has format %d, and this Ichor reads format %d: install Ichor %s or later", source, r.Format, Format, r.Version)
	case err != nil:
		return r, fmt.Errorf("read %s of %s: %w; restore the state directory from a backup", recordFile, source, err)
	case isNewerRelease(r.Version, s.version):
		return r, fmt.Errorf("%s was last used by Ichor %s, and %s could drop fields of its objects: install %[2]s or later", source, r.Version, s.version)
	default:
		return r, nil
	}
}

// AppliedHistory returns History. If an earlier release wrote the state without one, it derives one from the applied
// objects, but leaves r.History empty, as the sign that the state cannot tell the age of a folder.
func (r *Record) AppliedHistory() checkout.History {
	history := r.History
	if history.Edits == 0 {
		applied := checkout.Folder{Digests: map[string]string{}}
		for _, entry := range r.Objects {
			applied.Digests[entry.Ref.String()] = entry.Digest
		}

		history.Record(applied, checkout.Origin{})
	}

	return history
}

// Settle records that the controllers have nothing left to do.
func (s *State) Settle() error {
	s.Settled = s.version

	return s.Save()
}

// IsSettled reports whether this version of Ichor has recorded that the controllers have nothing left to do.
func (s *State) IsSettled() bool { return s.Settled != "" && s.Settled == s.version }

// isNewerRelease reports whether stored has a higher major or minor version than running. Patches add no fields.
func isNewerRelease(stored, running string) bool {
	storedVersion, storedErr := semver.Parse(strings.TrimPrefix(stored, "v"))
	runningVersion, runningErr := semver.Parse(strings.TrimPrefix(running, "v"))
	order := cmp.Or(cmp.Compare(storedVersion.Major, runningVersion.Major), cmp.Compare(storedVersion.Minor, runningVersion.Minor))

	return storedErr == nil && runningErr == nil && order > 0
}

// InUseError reports that another process holds the lock.
type InUseError struct {
	Dir string

	// Command and PID identify the process that has the lock.
	Command, PID string
}

func (e *InUseError) Error() string {
	return fmt.Sprintf("state %s is in use by '%s' in process %s: wait for it, or stop it with Ctrl-C", e.Dir, e.Command, e.PID)
}

// Lock creates the directory if necessary, and holds it for a command until Unlock or until this process ends.
func (s *State) Lock(command string) (err error) {
	if err := errors.Join(os.MkdirAll(s.Dir, 0o700), os.Chmod(s.Dir, 0o700)); err != nil {
		return fmt.Errorf("create the state directory: %w", err)
	}

	if s.lock, err = os.OpenFile(s.Path(lockFile), os.O_CREATE|os.O_RDWR, 0o600); err != nil {
		return err
	}

	err = syscall.Flock(int(s.lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		content, _ := os.ReadFile(s.Path(lockFile)) // It only improves the message.
		pid, owner, _ := strings.Cut(string(content), " ")
		err = &InUseError{Dir: s.Dir, Command: owner, PID: pid}
	}

	if err == nil {
		err = errors.Join(os.WriteFile(s.Path(lockFile), fmt.Appendf(nil, "%d %s", os.Getpid(), command), 0o600), s.read())
	}

	if err != nil {
		s.Unlock()
	}

	return err
}

// Unlock releases the lock.
func (s *State) Unlock() { _ = s.lock.Close() }

// Save stores the Record.
func (s *State) Save() error {
	s.Format = Format
	s.Version = s.version

	content, err := json.MarshalIndent(s.Record, "", "  ")
	if err != nil {
		return err
	}

	return s.Write(recordFile, content)
}

// Write replaces a file in the state directory atomically.
func (s *State) Write(name string, content []byte) error {
	file, err := os.OpenFile(s.Path(name+".new"), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}

	return secretsfile.Replace(s.Path(name), file, content)
}
