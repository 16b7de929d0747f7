package lint_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// commitsSetup creates a clone whose origin has an old commit without a body.
const commitsSetup = `
change() {
	mkdir -p "$(dirname "$1")"
	echo "$2" >>"$1"
	git add .
	git commit -q -m "$2" -m "${3:-}"
}
git init -q -b main origin
(cd origin && change broker/a.go released)
git clone -q origin clone
cd clone
`

func TestCommitsWithoutABodyAreReported(t *testing.T) {
	script, err := filepath.Abs("../../.ci/commits")
	if err != nil {
		t.Fatal(err)
	}
	reported := regexp.MustCompile(`has no body: (.*)`)
	for name, tc := range map[string]struct {
		commands string
		want     []string
	}{
		"branch": {
			commands: `git switch -qc topic
				change broker/a.go bare
				change broker/a.go explained "The reason."
				change broker/a.go "fixup! explained"
				change console/a.js signed "Signed-off-by: Test <test@example.com>"
				change console/a.js tagged "Change-Id: I123"`,
			want: []string{"bare", "signed", "tagged"},
		},
		"no product code": {
			commands: `git switch -qc topic
				for file in README.md docs/a.svg broker/a_test.go broker/testdata/a tests/a.go; do
					change $file bare
				done`,
		},
		"main with an origin":    {commands: "change broker/a.go unpushed", want: []string{"unpushed"}},
		"main without an origin": {commands: "git remote remove origin; change broker/a.go landed"},
		"branch without an origin": {
			commands: "git remote remove origin; git switch -qc topic; change broker/a.go bare",
			want:     []string{"bare"},
		},
		"branch of a main that is ahead of the origin": {
			commands: "change broker/a.go pulled; git switch -qc topic; change broker/a.go bare",
			want:     []string{"bare"},
		},
		"no main": {commands: "git remote remove origin; git branch -m topic"},
	} {
		t.Run(name, func(t *testing.T) {
			cmd := exec.Command("bash", "-ec", commitsSetup+tc.commands+"\n\"$0\"", script)
			cmd.Dir = t.TempDir()
			cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull,
				"GIT_AUTHOR_NAME=Test", "GIT_COMMITTER_NAME=Test", "EMAIL=test@example.com")
			out, err := cmd.CombinedOutput()
			var got []string
			for _, match := range reported.FindAllSubmatch(out, -1) {
				got = append(got, string(match[1]))
			}
			if !slices.Equal(got, tc.want) || (err != nil) != (len(tc.want) > 0) {
				t.Errorf("reported %q with the result %v, want %q:\n%s", got, err, tc.want, out)
			}
		})
	}
}
