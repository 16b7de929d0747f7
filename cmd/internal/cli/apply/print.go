package apply

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/moldau/moldau/cmd/internal/cli/moving"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/declare"
	"github.com/moldau/moldau/internal/client/declare/resource"
)

// linesMax limits each list of warnings, problems or confirmations on the standard error.
const linesMax = 100

// list prints lines to the standard error.
func (s *command) list(prefix string, lines []string) {
	for _, line := range lines[:min(len(lines), linesMax)] {
		moving.Notef(s.app, "%s%s", prefix, clikit.Printable(strings.ReplaceAll(line, "\n", " ")))
	}
	if len(lines) > linesMax {
		moving.Notef(s.app, "%sand %d more", prefix, len(lines)-linesMax)
	}
}

func texts(problems resource.Problems) (lines []string) {
	for _, p := range problems {
		lines = append(lines, p.String())
	}
	return lines
}

func (s *command) warn(warnings resource.Problems) { s.list("warning: ", texts(warnings)) }

// reject prints each problem in err on a line of its own.
func (s *command) reject(err error) error {
	var problems resource.Problems
	if !errors.As(err, &problems) {
		return err
	}
	s.list("", texts(problems))
	return fmt.Errorf("found %s, and changed nothing", clikit.Count(len(problems), "problem"))
}

// printChanges prints a plan as a diff.
func printChanges(to io.Writer, changes []*declare.Change) {
	w := bufio.NewWriter(to)
	defer w.Flush() // App reports a failure of its output
	show := func(value *string) string { return clikit.Printable(cmp.Or(*value, `""`)) }
	signs := map[declare.Action]string{declare.Create: "+", declare.Update: "~", declare.Delete: "-"}
	for _, c := range changes {
		fmt.Fprintf(w, "%s %s\n", signs[c.Action], clikit.Printable(c.ID.String()))
		for _, f := range c.Fields {
			switch name := clikit.Printable(f.Name); {
			case f.Old == nil:
				fmt.Fprintf(w, "    + %s: %s\n", name, show(f.New))
			case f.New == nil:
				fmt.Fprintf(w, "    - %s: %s\n", name, show(f.Old))
			default:
				fmt.Fprintf(w, "    ~ %s: %s -> %s\n", name, show(f.Old), show(f.New))
			}
		}
		if c.Loss != "" {
			fmt.Fprintf(w, "    ! loses data: %s\n", clikit.Printable(c.Loss))
		}
	}
}

// printResult prints the failures and a summary, or the whole plan as JSON.
func (s *command) printResult(plan *declare.Plan) error {
	if s.app.JSON() {
		return s.app.PrintJSON(struct {
			DryRun bool `json:"dryRun"`
			*declare.Plan
		}{*s.dryRun, plan})
	}
	var failed []string
	done := map[declare.Action]int{}
	for _, c := range plan.Changes {
		if c.Error != "" {
			failed = append(failed, c.String()+": "+c.Error)
		} else {
			done[c.Action]++
		}
	}
	s.list("failed: ", failed)
	switch {
	case len(plan.Changes) == 0:
		s.app.Printlnf("nothing to change")
	case *s.dryRun:
		s.app.Printlnf("dry run: %d to create, %d to update, %d to delete", done[declare.Create], done[declare.Update], done[declare.Delete])
	default:
		s.app.Printlnf("%d created, %d updated, %d deleted", done[declare.Create], done[declare.Update], done[declare.Delete])
	}
	return nil
}

// confirm asks the user if the plan deletes objects or loses data.
func (s *command) confirm(ctx context.Context, plan *declare.Plan) error {
	var risks []string
	for _, c := range plan.Changes {
		if c.Action == declare.Delete || c.Loss != "" {
			risks = append(risks, strings.TrimSuffix(c.String()+": "+c.Loss, ": "))
		}
	}
	if s.yes || len(risks) == 0 {
		return nil
	}
	summary := clikit.Count(len(risks), "change") + " would delete objects or lose data"
	if !s.app.InputIsTerminal() || slices.Contains(s.paths, "-") {
		return fmt.Errorf("changed nothing: %s, and there is no terminal to ask on: pass --yes to confirm", summary)
	}
	moving.Notef(s.app, "%s in the cluster at %s:", summary, s.app.Brokers)
	s.list("  ", risks)
	return s.app.Confirm(ctx)
}
