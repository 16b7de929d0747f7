package schema

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"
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
	lines, err := diffLines(readable(old), readable(text))
	if err != nil {
		return err
	}
	if s.app.JSON() {
		return s.app.PrintJSON(map[string]any{"from": oldName, "to": newName, "lines": lines})
	}
	s.app.Printlnf("--- %s\n+++ %s\n%s", oldName, newName, strings.Join(lines, "\n"))
	return nil
}

// diffLines returns all lines, each with the prefix "-" (removed), "+" (added) or " " (unchanged).
func diffLines(old, text string) (out []string, err error) {
	if old != "" {
		old += "\n"
	}
	everyLine := strings.Count(old, "\n") // as the context, it joins all changes in one hunk
	diff, err := udiff.ToUnifiedDiff("", "", old, udiff.Lines(old, text+"\n"), everyLine)
	if err != nil {
		return nil, err
	}
	if len(diff.Hunks) == 0 {
		for line := range strings.SplitSeq(text, "\n") {
			out = append(out, " "+line)
		}
		return out, nil
	}
	prefixes := map[udiff.OpKind]string{udiff.Delete: "-", udiff.Insert: "+", udiff.Equal: " "}
	for _, line := range diff.Hunks[0].Lines {
		out = append(out, prefixes[line.Kind]+strings.TrimSuffix(line.Content, "\n"))
	}
	return out, nil
}
