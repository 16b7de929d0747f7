package clikit

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// InputIsTerminal reports whether a user can type into the standard input.
func (a *App) InputIsTerminal() bool {
	in, ok := a.In.(*os.File)
	return ok && term.IsTerminal(int(in.Fd()))
}

// Interactive reports whether both the input and the output are a terminal. A command that worked
// without a question in an earlier release may ask only then, so that scripts keep working.
func (a *App) Interactive() bool {
	out, ok := a.outputFile()
	return ok && term.IsTerminal(int(out.Fd())) && a.InputIsTerminal()
}

// YesFlag adds --yes to a command that asks before it deletes records.
func YesFlag(c *cobra.Command) *bool {
	return c.Flags().BoolP("yes", "y", false, "do not ask before deleting records; the command asks only in a terminal")
}

// Confirm returns an error unless the user types yes.
func (a *App) Confirm(ctx context.Context) error {
	if a.Asks(ctx, "Type yes to continue: ") {
		return nil
	}
	return errors.New("changed nothing: the changes were not confirmed")
}

// Asks prints a prompt, and reports whether the user types yes.
func (a *App) Asks(ctx context.Context, prompt string) bool {
	fmt.Fprint(a.Err, prompt)
	reply := make(chan string, 1)
	go func() { // an interrupt leaves this goroutine blocked until the process exits
		line, _ := bufio.NewReader(a.In).ReadString('\n')
		reply <- line
	}()
	select {
	case line := <-reply:
		return strings.EqualFold(strings.TrimSpace(line), "yes")
	case <-ctx.Done():
		return false
	}
}

// lossesShownMax limits the lines of ConfirmLosses.
const lossesShownMax = 20

// ConfirmLosses lists what a command is about to delete, and asks the user. Without losses, it does not ask.
func (a *App) ConfirmLosses(losses []string) error {
	if len(losses) == 0 {
		return nil
	}
	fmt.Fprintf(a.Err, "This loses data in the cluster at %s:\n", a.Brokers)
	for _, loss := range losses[:min(len(losses), lossesShownMax)] {
		fmt.Fprintf(a.Err, "  %s\n", Printable(loss))
	}
	if len(losses) > lossesShownMax {
		fmt.Fprintf(a.Err, "  and %d more\n", len(losses)-lossesShownMax)
	}
	ctx, stop := Interruptible()
	defer stop()
	return a.Confirm(ctx)
}
