// SPDX-License-Identifier: Apache-2.0

package checkout

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

const (
	addWorker    = "echo 1 >worker.yaml; echo 3 >pool.yaml"
	removeWorker = "rm worker.yaml; echo 2 >pool.yaml"
	commit       = "; git add -A; git commit -m edit"
	push         = commit + "; git push"
	withoutGit   = "rm -rf ../.git"

	// A CI job clones one commit.
	job = "cd ..; rm -rf .git lab; git init; git fetch --depth 1 file://$PWD/../origin $(git -C ../origin rev-parse %s); git checkout FETCH_HEAD"
)

// A step is a shell command in the folder of a, b or c, or "up" with the expected result.
var sequences = map[string][]string{
	"an older commit":                   {"b " + addWorker + push, "b up", "a up undoes pool worker", "a git pull", "a up"},
	"an older commit with a new edit":   {"b " + addWorker + push, "b up", "a echo 1 >patch.yaml" + commit, "a up undoes pool worker"},
	"an edit that was never committed":  {"b " + addWorker, "b up", "a git pull", "a up undoes pool worker"},
	"a file that was never committed":   {"b " + addWorker + "; git commit -am edit; git push", "b up", "a git pull", "a up undoes worker"},
	"two edits of one object":           {"b echo 3 >pool.yaml", "b up", "b true" + push, "a echo 4 >pool.yaml" + commit, "a up undoes pool"},
	"a deleted object":                  {"b rm host.yaml", "b up", "a up undoes host"},
	"an older branch of the same clone": {"a " + addWorker + commit, "a up", "a git checkout -b old HEAD~; echo 1 >patch.yaml" + commit, "a up undoes pool worker"},
	"a missed revert":                   {"a " + addWorker + push, "a up", "b git pull; " + removeWorker, "b up", "a up undoes pool worker"},

	"an edit after a pull":            {"b " + addWorker + push, "b up", "a git pull; echo 4 >pool.yaml", "a up"},
	"a revert after a pull":           {"b " + addWorker, "b up", "b true" + push, "a git pull; git revert --no-edit HEAD", "a up"},
	"a revert of a rebased edit":      {"a touch README" + push, "b " + addWorker + commit, "b up", "b git pull -r; git push", "a git pull; " + removeWorker, "a up"},
	"a revert of one's own edit":      {"a " + addWorker, "a up", "a " + removeWorker, "a up"},
	"an amended commit":               {"a " + addWorker + commit, "a up", "a echo 4 >pool.yaml; git commit -a --amend -m edit", "a up"},
	"a missed commit to other files":  {"b " + addWorker + push, "a git pull", "b touch README" + push, "b up", "a " + removeWorker, "a up"},
	"an old CI job":                   {"a " + addWorker + push, "b job main", "b up", "b job main~", "b up undoes pool worker"},
	"a revert on another CI runner":   {"a " + addWorker + push, "b job main", "b up", "a " + removeWorker + push, "c job main", "c up"},
	"a CI job after an unpushed edit": {"a " + addWorker + commit, "a up", "b echo 1 >patch.yaml" + push, "c job main", "c up undoes pool worker"},

	"an older copy":                     {"a " + withoutGit, "b " + addWorker, "b up", "a echo 1 >patch.yaml", "a up undoes pool worker"},
	"an older copy, after a trial":      {"a " + withoutGit, "b " + addWorker, "b up", "b echo 1 >patch.yaml", "b up", "b rm patch.yaml", "b up", "a up undoes pool worker"},
	"a current copy":                    {"a " + withoutGit, "b " + addWorker, "b up", "a " + addWorker + "; echo 4 >pool.yaml; rm host.yaml", "a up"},
	"a revert in a copy that has run":   {"a " + withoutGit, "b " + addWorker, "b up", "a " + addWorker, "a up", "a " + removeWorker, "a up"},
	"two edits of one object in copies": {"a " + withoutGit, "b echo 3 >pool.yaml", "b up", "a echo 4 >pool.yaml", "a up asks about pool"},
}

// up must reject a checkout that would revert a colleague's applied edit, but accept one that has seen that edit and
// changed it on purpose. Three Git clones, a, b and c, share one cluster. Each entry of sequences is a list of steps,
// each a shell command or a run of up in one clone, and team.step checks the outcome that the step states.
func TestOnlyAFolderThatNeverHadTheAppliedVersionIsOlder(t *testing.T) {
	for name, steps := range sequences {
		t.Run(name, func(t *testing.T) {
			team := &team{WithT: NewWithT(t), t: t, root: t.TempDir()}
			team.shell(team.root, "git init --bare -b main origin; git clone origin a; mkdir a/lab; cd a/lab; git checkout -B main")
			team.step("a echo 2 >pool.yaml; echo 1 >host.yaml" + commit + "; git push -u origin main")
			team.shell(team.root, "git clone origin b; git clone origin c")
			team.step("a up")

			for _, step := range steps {
				team.step(step)
			}
		})
	}
}

// The history of applied versions is stored with the state, so it must be bounded. After many runs that each change one
// object and replace another, it keeps only the last versions of the first, and a limited number of removed objects.
// remembered is that limit.
func TestHistoryStaysSmall(t *testing.T) {
	g := NewWithT(t)
	h := &History{}

	for i := range 5 * remembered {
		h.Record(Folder{Digests: map[string]string{"pool": fmt.Sprint("version ", i), fmt.Sprint("template ", i): "1"}}, Origin{})
	}

	g.Expect(len(h.Objects)).To(BeNumerically("<", 2*remembered))
	g.Expect(h.Objects["pool"].Earlier).To(HaveLen(remembered))
}

type team struct {
	*WithT

	t       *testing.T
	root    string
	seconds int
	history History
}

func (m *team) step(step string) {
	user, action, _ := strings.Cut(step, " ")
	dir := filepath.Join(m.root, user, "lab")

	switch verb, revision, _ := strings.Cut(action, " "); verb {
	case "up":
		m.Expect(m.up(dir)).To(Equal(action), step)
	case "job":
		m.shell(dir, fmt.Sprintf(job, revision))
	default:
		m.shell(dir, action)
	}
}

func (m *team) shell(dir, script string) {
	m.seconds++

	command := exec.CommandContext(m.t.Context(), "sh", "-ec", script)
	command.Dir = dir
	command.Env = []string{
		"PATH=" + os.Getenv("PATH"), "EMAIL=test@example.com", "GIT_AUTHOR_NAME=test", "GIT_COMMITTER_NAME=test",
		fmt.Sprintf("GIT_COMMITTER_DATE=%d +0000", 1_700_000_000+m.seconds),
	}

	output, err := command.CombinedOutput()
	m.Expect(err).NotTo(HaveOccurred(), "%s\n%s", script, output)
}

func (m *team) up(dir string) string {
	files, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	m.Expect(err).NotTo(HaveOccurred())

	folder := Folder{ID: dir, Digests: map[string]string{}}

	for _, file := range files {
		content, err := os.ReadFile(file)
		m.Expect(err).NotTo(HaveOccurred())

		folder.Digests[strings.TrimSuffix(filepath.Base(file), ".yaml")] = string(content)
	}

	switch missing := m.history.Compare(folder, Directory(dir).RelationTo(m.t.Context(), m.history.Origin)); {
	case len(missing.Undone) > 0:
		return "up undoes " + strings.Join(missing.Undone, " ")
	case len(missing.Conflicting) > 0:
		return "up asks about " + strings.Join(missing.Conflicting, " ")
	default:
		m.history.Record(folder, Directory(dir).Origin(m.t.Context()))

		return "up"
	}
}
