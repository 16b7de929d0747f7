package schema

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
)

func (s *schemas) diffCommand() *cobra.Command {
	var file schemaFile
	c := &cobra.Command{
		Use: "diff SUBJECT[:VERSION] [VERSION|FILE]", Short: "Compare two versions of a subject, or a version and a file", Args: cobra.RangeArgs(1, 2),
		Long: "Compare two versions of a subject, or a version and a file. With one argument, the\nversion is compared with the previous version.",
	}
	file.flags(c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		subject, version, err := subjectVersion(args[0])
		if err != nil {
			return err
		}
		r, err := s.client()
		if err != nil {
			return err
		}
		one, err := r.Version(c.Context(), subject, version, false)
		if err != nil {
			return err
		}
		name := fmt.Sprintf("%s:%d", subject, one.Version)
		if len(args) == 1 {
			return s.diffToPrevious(c.Context(), r, subject, one)
		}
		if _, err := os.Stat(args[1]); err == nil || args[1] == "-" {
			text, err := file.read(s.app, args[1])
			if err != nil {
				return err
			}
			return s.printDiff(name, one.Schema, args[1], text.Schema)
		}
		_, version, err = subjectVersion(subject + ":" + args[1])
		if err != nil || version == registryclient.Latest && args[1] != "latest" {
			return clikit.Usagef("%q is neither a version nor a file", args[1])
		}
		other, err := r.Version(c.Context(), subject, version, false)
		if err != nil {
			return err
		}
		return s.printDiff(name, one.Schema, fmt.Sprintf("%s:%d", subject, other.Version), other.Schema)
	}
	return c
}

// diffToPrevious compares a version with the closest earlier version that is not deleted.
func (s *schemas) diffToPrevious(ctx context.Context, r *registryclient.Client, subject string, one registryclient.Schema) error {
	versions, err := r.Versions(ctx, subject, false)
	if err != nil {
		return err
	}
	name := fmt.Sprintf("%s:%d", subject, one.Version)
	versions = slices.DeleteFunc(versions, func(v int) bool { return v >= one.Version })
	if len(versions) == 0 {
		return s.printDiff("nothing", "", name, one.Schema)
	}
	old, err := r.Version(ctx, subject, slices.Max(versions), false)
	if err != nil {
		return err
	}
	return s.printDiff(fmt.Sprintf("%s:%d", subject, old.Version), old.Schema, name, one.Schema)
}

func (s *schemas) printDiff(oldName, old, newName, text string) error {
	lines := diffLines(strings.Split(readable(old), "\n"), strings.Split(readable(text), "\n"))
	if old == "" {
		lines = lines[1:]
	}
	if s.app.JSON() {
		return s.app.PrintJSON(map[string]any{"from": oldName, "to": newName, "lines": lines})
	}
	s.app.Printlnf("--- %s\n+++ %s\n%s", oldName, newName, strings.Join(lines, "\n"))
	return nil
}

// diffCellsMax limits the number of line pairs that are compared. Above the limit, all lines
// between the common prefix and the common suffix are shown as changed.
const diffCellsMax = 16 << 20

// diffLines returns all lines, each with the prefix "-" (removed), "+" (added) or " " (unchanged).
func diffLines(a, b []string) (out []string) {
	head := 0
	for head < len(a) && head < len(b) && a[head] == b[head] {
		head++
	}
	tail := 0
	for tail < len(a)-head && tail < len(b)-head && a[len(a)-1-tail] == b[len(b)-1-tail] {
		tail++
	}
	mark := func(with string, lines []string) {
		for _, l := range lines {
			out = append(out, with+l)
		}
	}
	mark(" ", a[:head])
	x, y := a[head:len(a)-tail], b[head:len(b)-tail]
	if len(x)*len(y) > diffCellsMax {
		mark("-", x)
		mark("+", y)
	} else {
		out = append(out, diffMiddle(x, y)...)
	}
	mark(" ", a[len(a)-tail:])
	return out
}

// diffMiddle computes a diff from the longest common subsequence.
func diffMiddle(a, b []string) (out []string) {
	width := len(b) + 1
	common := make([]int32, (len(a)+1)*width) // the subsequence lengths for the suffixes of a and b
	for i := len(a) - 1; i >= 0; i-- {
		for j := len(b) - 1; j >= 0; j-- {
			if a[i] == b[j] {
				common[i*width+j] = common[(i+1)*width+j+1] + 1
			} else {
				common[i*width+j] = max(common[(i+1)*width+j], common[i*width+j+1])
			}
		}
	}
	i, j := 0, 0
	for i < len(a) || j < len(b) {
		switch {
		case i < len(a) && j < len(b) && a[i] == b[j]:
			out = append(out, " "+a[i])
			i, j = i+1, j+1
		case j == len(b) || i < len(a) && common[(i+1)*width+j] >= common[i*width+j+1]:
			out = append(out, "-"+a[i])
			i++
		default:
			out = append(out, "+"+b[j])
			j++
		}
	}
	return out
}
