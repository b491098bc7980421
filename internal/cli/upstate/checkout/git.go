// SPDX-License-Identifier: Apache-2.0

package checkout

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Origin describes a folder in a Git repository. It is the zero value for any other folder.
//
// It has no commit ID, because users apply an edit before they commit it, and rebase or squash it afterwards.
type Origin struct {
	// Files is a digest of the folder's manifest files.
	Files string `json:"files"`

	// Time is that of HEAD, in seconds since 1970.
	Time int64 `json:"time"`

	// Committed is true if HEAD has those files.
	Committed bool `json:"committed,omitempty"`

	// Shallow is true for a clone without history, as CI systems make it.
	Shallow bool `json:"shallow,omitempty"`
}

// Relation is how the Git history of a folder relates to an Origin.
type Relation int

const (
	// Unknown means that there is no history to compare.
	Unknown Relation = iota
	// Includes means that the history has the Origin's files.
	Includes
	// Precedes means that the history ends before the Origin.
	Precedes
	// Lacks means that the history goes on without the Origin's files.
	Lacks
)

// Directory is the path of a folder.
type Directory string

// Origin describes the folder as it is now.
func (d Directory) Origin(ctx context.Context) Origin {
	committed := d.filesAt(ctx, "HEAD")

	time, err := strconv.ParseInt(d.git(ctx, "log", "-1", "--no-show-signature", "--format=%ct"), 10, 64)
	if err != nil || committed == "" {
		return Origin{}
	}

	files := d.files(ctx)

	return Origin{Files: files, Time: time, Committed: files == committed, Shallow: d.git(ctx, "rev-parse", "--is-shallow-repository") == "true"}
}

// RelationTo searches the folder's history for the files that were applied.
func (d Directory) RelationTo(ctx context.Context, applied Origin) Relation {
	current := d.Origin(ctx)

	switch {
	case current.Files == "" || applied.Files == "":
		return Unknown
	case d.historyContains(ctx, applied):
		return Includes
	case current.Time < applied.Time:
		return Precedes
	case !current.Shallow:
		return Lacks
	case applied.Shallow && applied.Committed && current.Time > applied.Time:
		return Includes // Shallow clones, as in CI, are taken to be of one branch, so the later includes the earlier.
	default:
		return Unknown
	}
}

// historyContains reports whether a commit from applied.Time on, or the last one before, has the applied files. Earlier
// commits do not count, because the applied edit may itself have been a revert to one of them.
func (d Directory) historyContains(ctx context.Context, applied Origin) bool {
	then := d.git(ctx, "rev-list", "-1", fmt.Sprint("--min-age=", applied.Time), "HEAD", "--")
	since := d.git(ctx, "rev-list", "--full-history", "--reverse", fmt.Sprint("--max-age=", applied.Time), "HEAD", "--", ".")

	return slices.ContainsFunc(strings.Fields(then+" "+since), func(commit string) bool { return d.filesAt(ctx, commit) == applied.Files })
}

// files returns a digest of the manifests in the working tree. It equals filesAt of a commit with the same content.
func (d Directory) files(ctx context.Context) string {
	args := []string{"hash-object", "--"}

	for name := range strings.SplitSeq(d.git(ctx, "ls-files", "-z", "--cached", "--others", "--exclude-standard"), "\x00") {
		if info, err := os.Lstat(filepath.Join(string(d), name)); err == nil && info.Mode().IsRegular() && isManifest(name) {
			args = append(args, name)
		}
	}

	return digest(strings.Fields(d.git(ctx, args...)))
}

func (d Directory) filesAt(ctx context.Context, commit string) string {
	var blobs []string

	for entry := range strings.SplitSeq(d.git(ctx, "ls-tree", "-r", "-z", commit), "\x00") {
		modeTypeAndID, name, _ := strings.Cut(entry, "\t")
		if isRegular := strings.HasPrefix(entry, "100"); isRegular && isManifest(name) {
			blobs = append(blobs, strings.Fields(modeTypeAndID)[2])
		}
	}

	return digest(blobs)
}

func isManifest(name string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(name)))
}

func digest(blobs []string) string {
	if len(blobs) == 0 {
		return ""
	}

	slices.Sort(blobs)

	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(blobs, " "))))
}

// git runs Git in the folder and returns its output, or "" if it fails, as it does outside of a repository.
func (d Directory) git(ctx context.Context, args ...string) string {
	command := exec.CommandContext(ctx, "git", args...)
	command.Dir = string(d)

	output, err := command.Output()
	if err != nil {
		return ""
	}

	return strings.TrimSuffix(string(output), "\n")
}
