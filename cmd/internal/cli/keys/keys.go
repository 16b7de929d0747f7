// Package keys implements "moldau keys", which manages encryption at rest.
package keys

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/security/masterkey"
)

// Command returns the keys command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("keys", "Manage encryption at rest", generateCommand(a), statusCommand(a), rotateCommand(a), rewriteCommand(a), shredCommand(a))
}

func generateCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{
		Use: "generate FILE", Short: "Create a master key file", Args: cobra.ExactArgs(1),
		Long: `Create a master key file. Copy the same file to every node, and keep a copy in a safe place.
Without the file, the cluster's data and its backups cannot be read.

With --add, the command appends a new key to an existing file, for 'moldau keys rotate'.`,
		Example: "  moldau keys generate /etc/moldau/master.key",
	}
	add := c.Flags().Bool("add", false, "append a new key to an existing key file")
	c.RunE = func(_ *cobra.Command, args []string) error {
		path, err := filepath.Abs(args[0])
		if err != nil {
			return err
		}
		id, err := masterkey.Generate(path, *add)
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%s exists and may protect data: use --add to append a new key to it", args[0])
		}
		result := struct {
			ID  string `json:"id"`
			URL string `json:"url"`
		}{id, (&url.URL{Scheme: "file", Path: path}).String()}
		return a.Print(result, err, func() error {
			a.Printlnf("created master key %s", id)
			if *add {
				a.Printlnf("copy %s to every node, and then run 'moldau keys rotate'", args[0])
			} else {
				a.Printlnf("copy the file to every node, and set moldau.encryption.key=%s", result.URL)
			}
			return nil
		})
	}
	return c
}

// session runs the requests of one command. --timeout limits each request and each wait without
// progress, but not the command.
type session struct {
	a       *clikit.App
	ctx     context.Context
	brokers []admin.KeyBroker
	shown   string // the latest progress line
}

func withSession(a *clikit.App, run func(*session) error) error {
	ctx, stop := clikit.Interruptible()
	defer stop()
	client, err := a.Dial(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	s := &session{a: a, ctx: ctx}
	if s.brokers, err = call(s, admin.NewClient(client, a.Timeout).KeyBrokers); err != nil {
		return err
	}
	return run(s)
}

// call sends one request.
func call[T any](s *session, request func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(s.ctx, s.a.Timeout)
	defer cancel()
	return request(ctx)
}

func (s *session) start(b admin.KeyBroker, operation, topic string, dryRun bool) error {
	ctx, cancel := context.WithTimeout(s.ctx, s.a.Timeout)
	defer cancel()
	return b.Start(ctx, operation, topic, dryRun)
}

// progress prints a line to the standard error, unless it repeats the previous line.
func (s *session) progress(format string, args ...any) {
	if line := clikit.Printable(fmt.Sprintf(format, args...)); line != s.shown {
		s.shown = line
		fmt.Fprintln(s.a.Err, line)
	}
}
