package user

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/security/rulecheck"
)

// Command returns the user command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("user", "Manage SCRAM users and passwords",
		createCommand(a), copyCommand(a), setCommand(a), listCommand(a), removeCommand(a))
}

func setCommand(a *clikit.App) *cobra.Command {
	var file string
	c := &cobra.Command{
		Use: "set NAME", Short: "Create a user or change a user's password", Args: cobra.ExactArgs(1),
		Long: `Create a user or change a user's password, for both SCRAM-SHA-256 and SCRAM-SHA-512.

The password is read from --new-password-file, or else from the first line of standard
input. On a terminal, the command prompts for it.`,
		Example: "  moldau user set alice\n  moldau user set alice --new-password-file alice.txt",
	}
	c.Flags().StringVar(&file, "new-password-file", "", "file that contains the new password")
	dryRun, keepACLs := clikit.DryRunFlag(c), keepACLsFlag(c)
	sql := sqlFlag(a, c)
	c.RunE = func(_ *cobra.Command, args []string) (err error) {
		a.Needs(acl.Alter, acl.Cluster, "")
		name, password := args[0], ""
		if file != "" {
			password, err = clikit.ReadPassword(file)
		} else if !*dryRun {
			password, err = promptPassword(a, "password for "+name+": ")
		}
		if err != nil {
			return err
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			exists, err := client.UserExists(ctx, name)
			if err == nil && !exists {
				err = checkNew(ctx, a, client, name, *keepACLs)
			}
			if err == nil && !exists && !strings.HasPrefix(name, rulecheck.ReservedPrefix) {
				err = sql.checkUnowned(ctx, client, name, *keepACLs)
			}
			if err != nil {
				return err
			}
			if *dryRun {
				previewSet(a, name, exists)
				return nil
			}
			if err := client.SetPassword(ctx, name, password); err != nil {
				return err
			}
			a.Printlnf("set the password of user %s", name)
			return nil
		})
	}
	return c
}

// checkNew accepts a super user, because a user who is listed in super.users is created with this command.
func checkNew(ctx context.Context, a *clikit.App, client *admin.Client, name string, keepACLs bool) error {
	// The Helm chart creates its services' users, and an administrator may have granted them access beforehand.
	// It uses a variable, because it must also work with the previous release, which would reject a new flag.
	isService := strings.HasPrefix(name, rulecheck.ReservedPrefix) && name == a.Getenv("MOLDAU_SERVICE_USER")
	err := rulecheck.UserName(name)
	if err != nil && !isService {
		return clikit.Usagef("%v", err)
	}
	access, err := client.AccessOf(ctx, name)
	if err != nil {
		return err
	}
	return checkInherited(a, name, access.Lines(), keepACLs || isService || len(access.Removable()) == 0)
}

func previewSet(a *clikit.App, name string, exists bool) {
	if exists {
		a.Printlnf("would replace the password of user %s", name)
		return
	}
	a.Printlnf("would create user %s", name)
}

func listCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List users that have SCRAM credentials", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			a.Needs(acl.Describe, acl.Cluster, "")
			return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
				users, err := client.ListUsers(ctx)
				return a.Print(users, err, func() error {
					var rows [][]string
					for _, u := range users {
						for _, mechanism := range clikit.SortedKeys(u.Mechanisms) {
							rows = append(rows, []string{u.User, mechanism, clikit.Itoa(u.Mechanisms[mechanism])})
						}
					}
					return a.Table([]string{"USER", "MECHANISM", "ITERATIONS"}, rows)
				})
			})
		},
	}
}

// promptPassword reads the first line of the standard input. On a terminal it
// prints a prompt and turns off echo.
func promptPassword(a *clikit.App, prompt string) (line string, err error) {
	if in, ok := a.In.(*os.File); ok && term.IsTerminal(int(in.Fd())) {
		fmt.Fprint(a.Err, prompt)
		var typed []byte
		typed, err = term.ReadPassword(int(in.Fd()))
		line = string(typed)
		fmt.Fprintln(a.Err)
	} else {
		line, err = bufio.NewReader(a.In).ReadString('\n')
	}
	line, invalid := textfile.Decode([]byte(line))
	if invalid != nil {
		return "", fmt.Errorf("read the password from standard input: %w", invalid)
	}
	if line = strings.TrimRight(line, "\r\n"); line == "" {
		if err == nil || errors.Is(err, io.EOF) {
			err = errors.New("the first line is empty")
		}
		return "", fmt.Errorf("read the password from standard input: %w", err)
	}
	return line, nil
}
