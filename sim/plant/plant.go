// Package plant defines bugs that are deliberately planted in the system to test the simulator. If
// the simulator finds each of them within a few hundred seeds, a sweep that finds nothing is
// meaningful.
//
// A plant consists of edits that are applied while the guest is built. The source files are not
// modified. An edit names a declaration and matches tokens, so it survives reformatting. It must match
// exactly once, so a test detects a plant that no longer applies. Combine puts all plants into one
// guest, which selects a bug when a run starts.
package plant

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/sim/internal/tokenedit"
)

// Plant is one planted bug.
type Plant struct {
	Name string
	// About describes the bug in one sentence.
	About string
	// Scenario is the scenario in which the bug is searched for. A bug without a scenario is
	// searched for in all scenarios.
	Scenario string
	// Conditions holds guest options, such as faults, under which the scenario often reaches the bug.
	// The control run has them too. A blind search ignores them.
	Conditions string
	// Duration is the minimum duration of the runs that search for the bug.
	Duration time.Duration
	// By lists the checkers that can detect the bug. A violation from any other checker indicates a
	// different bug, possibly in that checker. If the list is empty, any failure of a run counts.
	By    []string
	Edits []Edit
	// Without lists the replication rules to disable. They are switched off by an option, in a
	// guest that is built with the explore tag.
	Without []guard.Rule
}

// Tags returns the build tags for the plant's guest.
func (p *Plant) Tags() []string {
	if len(p.Without) > 0 {
		return []string{"explore"}
	}
	return nil
}

// Options returns the guest options for the plant, appended to others. A plant that tests checkers
// runs without audits, which could stop the node before a checker sees the bug.
func (p *Plant) Options(others string) string {
	switch {
	case len(p.Without) > 0: // this also turns the audits off
	case len(p.By) > 0:
		return strings.TrimSpace(others + " audits=none")
	default:
		return others
	}
	names := make([]string, len(p.Without))
	for i, r := range p.Without {
		names[i] = r.String()
	}
	return strings.TrimSpace(others + " without=" + strings.Join(names, ","))
}

// Edit is a substitution in a file of the module.
type Edit struct {
	File string // slash-separated, relative to the module root
	// Declaration names the function, type, variable or constant to change. A method is
	// "Type.Method", and the imports are "import". The tokens of Old must occur exactly once in the
	// declaration. If Declaration is empty, the bytes of Old must occur exactly once in the file.
	Declaration string
	// Old is replaced by New. If New ends with a statement or field and Old does not, New must end
	// with a line break.
	Old, New string
}

func (e *Edit) apply(text []byte) ([]byte, error) {
	if e.Declaration != "" {
		return tokenedit.Replace(text, e.Declaration, e.Old, e.New)
	}
	n := strings.Count(string(text), e.Old)
	if n != 1 {
		return nil, fmt.Errorf("the old text occurs %d times, want 1:\n%s", n, e.Old)
	}
	return []byte(strings.Replace(string(text), e.Old, e.New, 1)), nil
}

// Files returns the modified file contents, keyed by path relative to root.
func (p *Plant) Files(root string) (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, e := range p.Edits {
		text, ok := files[e.File]
		if !ok {
			var err error
			if text, err = os.ReadFile(filepath.Join(root, filepath.FromSlash(e.File))); err != nil {
				return nil, fmt.Errorf("plant %s: %w", p.Name, err)
			}
		}
		changed, err := e.apply(text)
		if err != nil {
			return nil, fmt.Errorf("plant %s: %s: %w", p.Name, e.File, err)
		}
		files[e.File] = changed
	}
	return files, nil
}

// Find returns the named plant. The error for an unknown name lists the valid names.
func Find(name string) (Plant, error) {
	if name == None {
		return Plant{Name: None, About: "none of the planted bugs is selected"}, nil
	}
	names := make([]string, 0, len(All()))
	for _, p := range All() {
		if p.Name == name {
			return p, nil
		}
		names = append(names, p.Name)
	}
	return Plant{}, fmt.Errorf("unknown plant %q; valid plants are %s", name, strings.Join(names, ", "))
}
