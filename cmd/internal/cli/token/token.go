package token

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// Command returns the token command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("token", "Manage delegation tokens", createCommand(a), listCommand(a), renewCommand(a), expireCommand(a))
}

// creation holds the flags of token create.
type creation struct {
	owner, file, mechanism string
	renewers               []string
	lifetime               time.Duration
}

func createCommand(a *clikit.App) *cobra.Command {
	var o creation
	c := &cobra.Command{
		Use: "create", Short: "Create a delegation token", Args: cobra.NoArgs,
		Long: `Create a delegation token. A client that has the token acts as the token's owner.

The command prints the token's HMAC, which is its password. With --save, the command
instead writes a client properties file for --command-config or a Java client.`,
		Example: "  moldau token create --max-lifetime 12h --save job.properties\n  moldau token create --owner alice --renewer scheduler",
	}
	c.Flags().StringVar(&o.owner, "owner", "", "user that the token authenticates (default: the caller)")
	c.Flags().StringArrayVar(&o.renewers, "renewer", nil, "user that may also renew and expire the token (repeatable)")
	c.Flags().DurationVar(&o.lifetime, "max-lifetime", 0, "lifetime including renewals (default: delegation.token.max.lifetime.ms)")
	c.Flags().StringVar(&o.file, "save", "", "write client properties with the token to this new file")
	c.Flags().StringVar(&o.mechanism, "save-mechanism", "SCRAM-SHA-512", "SASL mechanism in the saved file: SCRAM-SHA-256 or SCRAM-SHA-512")
	dryRun := clikit.DryRunFlag(c)
	c.RunE = func(*cobra.Command, []string) error {
		if o.mechanism != "SCRAM-SHA-256" && o.mechanism != "SCRAM-SHA-512" {
			return clikit.Usagef("invalid value %q for --save-mechanism: must be SCRAM-SHA-256 or SCRAM-SHA-512", o.mechanism)
		}
		if err := checkPeriod("--max-lifetime", o.lifetime); err != nil {
			return err
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			if !*dryRun {
				return o.create(ctx, a, client)
			}
			_, err := client.ListTokens(ctx) // it fails if the caller cannot manage tokens
			if err == nil {
				a.Printlnf("would create a delegation token")
			}
			return err
		})
	}
	return c
}

func (o *creation) create(ctx context.Context, a *clikit.App, client *admin.Client) (err error) {
	var file *os.File
	if o.file != "" { // the file comes first, so that a failure leaves no token behind
		if file, err = os.OpenFile(o.file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
			return fmt.Errorf("cannot create the file for --save: %w", err)
		}
	}
	t, err := client.CreateToken(ctx, userName(o.owner), userNames(o.renewers), o.lifetime)
	if file != nil {
		if err == nil {
			_, err = file.WriteString(t.ClientProperties(o.mechanism, a.Connector().UsesTLS()))
		}
		if closeErr := file.Close(); err == nil {
			err = closeErr
		}
		if t.HMAC = ""; err != nil && os.Remove(o.file) != nil {
			err = errors.Join(err, fmt.Errorf("%s is incomplete: remove it", o.file))
		}
	}
	return a.Print(t, err, func() error { return printTable(a, []admin.Token{t}, file == nil) })
}

func listCommand(a *clikit.App) *cobra.Command {
	var users []string
	var showHMAC bool
	c := &cobra.Command{Use: "list", Short: "List the delegation tokens that you may describe", Args: cobra.NoArgs}
	c.Flags().StringArrayVar(&users, "owner", nil, "list only tokens that this user owns, has requested or may renew (repeatable)")
	c.Flags().BoolVar(&showHMAC, "show-hmac", false, "also print each token's HMAC, which is its password")
	c.RunE = func(*cobra.Command, []string) error {
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			tokens, err := client.ListTokens(ctx, userNames(users)...)
			for i := range tokens {
				if !showHMAC {
					tokens[i].HMAC = ""
				}
			}
			return a.Print(tokens, err, func() error { return printTable(a, tokens, showHMAC) })
		})
	}
	return c
}

func renewCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{Use: "renew ID", Short: "Extend the validity of a delegation token, up to its maximum lifetime"}
	return changeCommand(a, c, "for", "validity from now (default and maximum: delegation.token.expiry.time.ms)", (*admin.Client).RenewToken)
}

func expireCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{
		Use: "expire ID", Short: "Revoke a delegation token",
		Long: "Revoke a delegation token. Connections that have already authenticated stay open until their session ends.",
	}
	return changeCommand(a, c, "after", "time from now until the token expires (default: immediately)", (*admin.Client).ExpireToken)
}

// changeCommand completes a command that changes the expiry time of a token. The command takes the
// token's id and looks up its HMAC, so that no secret appears on a command line.
func changeCommand(a *clikit.App, c *cobra.Command, flag, usage string, change func(*admin.Client, context.Context, admin.Token, time.Duration) (time.Time, error)) *cobra.Command {
	period, dryRun := c.Flags().Duration(flag, 0, usage), clikit.DryRunFlag(c)
	c.Args = cobra.ExactArgs(1)
	c.RunE = func(_ *cobra.Command, args []string) error {
		if err := checkPeriod("--"+flag, *period); err != nil {
			return err
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			t, err := client.Token(ctx, strings.TrimSpace(args[0]))
			if err == nil && !*dryRun {
				t.Expires, err = change(client, ctx, t, *period)
			}
			t.HMAC = ""
			return a.Print(t, err, func() error {
				switch {
				case *dryRun:
					a.Printlnf("would %s token %s of %s", c.Name(), t.ID, t.Owner)
				case c.Name() == "expire" && *period == 0:
					a.Printlnf("expired token %s", t.ID)
				default:
					a.Printlnf("token %s expires at %s", t.ID, t.Expires.Format(time.RFC3339))
				}
				return nil
			})
		})
	}
	return c
}

// checkPeriod rejects the periods that the protocol would treat as the default.
func checkPeriod(flag string, period time.Duration) error {
	if period != 0 && period < time.Millisecond {
		return clikit.Usagef("invalid value %q for %s: must be at least 1ms", period, flag)
	}
	return nil
}

// userName accepts both alice and User:alice.
func userName(text string) string { return strings.TrimPrefix(strings.TrimSpace(text), "User:") }

func userNames(texts []string) (names []string) {
	for _, text := range texts {
		names = append(names, userName(text))
	}
	return names
}

func printTable(a *clikit.App, tokens []admin.Token, showHMAC bool) error {
	headings := []string{"ID", "OWNER", "REQUESTER", "RENEWERS", "EXPIRES", "MAX-EXPIRES", "HMAC"}
	if !showHMAC {
		headings = headings[:len(headings)-1]
	}
	var rows [][]string
	for _, t := range tokens {
		renewers := strings.Join(t.Renewers, ",")
		if renewers == "" {
			renewers = "-"
		}
		row := []string{t.ID, t.Owner, t.Requester, renewers, t.Expires.Format(time.RFC3339), t.MaxExpires.Format(time.RFC3339), t.HMAC}
		rows = append(rows, row[:len(headings)])
	}
	return a.Table(headings, rows)
}
