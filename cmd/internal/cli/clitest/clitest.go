package clitest

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
)

// Run executes a command line with the given environment and standard input.
// The result has the standard output, then each line of stderr with the prefix
// "stderr: ", and then "exit N" if the exit status is not 0.
func Run(root func(*clikit.App) *cobra.Command, env map[string]string, stdin string, args ...string) string {
	var out, errs bytes.Buffer
	a := clikit.New(strings.NewReader(stdin), &out, &errs, func(name string) string { return env[name] })
	status := a.Execute(root(a), args)
	text := out.String()
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "⏎\n"
	}
	for line := range strings.SplitSeq(errs.String(), "\n") {
		if line != "" {
			text += "stderr: " + line + "\n"
		}
	}
	if status != 0 {
		text += fmt.Sprintf("exit %d\n", status)
	}
	return text
}

// RunCommand is like Run for a binary that has only the given command and an
// empty environment. The arguments do not include the command's name.
func RunCommand(command func(*clikit.App) *cobra.Command, args ...string) string {
	return Run(func(a *clikit.App) *cobra.Command {
		c := command(a)
		a.Setup(c)
		return c
	}, nil, "", args...)
}
