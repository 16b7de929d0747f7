package user

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// removal is a run of the remove command.
type removal struct {
	app             *clikit.App
	name            string
	removeACLs, yes bool
	dryRun          *bool
	sql             *sqlServer
	heir            string // the next owner of the user's queries, or ""

	// The results of inspect.
	hasPassword, isLast, isCaller bool
	access                        admin.UserAccess
	queries                       []string
}

func removeCommand(a *clikit.App) *cobra.Command {
	r := &removal{app: a}
	c := &cobra.Command{
		Use: "remove NAME", Short: "Remove a user, and close its connections", Args: cobra.ExactArgs(1),
		Long: `Delete a user's password and delegation tokens, and close its connections.

ACLs belong to the name, so they would apply to a later user with that name. In a
terminal, the command lists them and offers to remove them. Denials always remain.
Removing the last administrator needs a confirmation, or --yes.

The command first lists the user's persistent SQL queries. They pause, unless
--reassign-queries gives them to another user.`,
		Example: "  moldau user remove alice --remove-acls",
		RunE:    func(_ *cobra.Command, args []string) error { return r.run(args[0]) },
	}
	c.Flags().BoolVar(&r.removeACLs, "remove-acls", false, "also remove the user's grants and tenant memberships")
	c.Flags().BoolVarP(&r.yes, "yes", "y", false, "do not ask, even before removing the last administrator")
	c.Flags().StringVar(&r.heir, "reassign-queries", "", "give the user's persistent queries to this user first")
	r.dryRun = clikit.DryRunFlag(c)
	r.sql = sqlFlag(a, c)
	return c
}

func (r *removal) run(name string) error {
	r.name = name
	if r.heir == name {
		return clikit.Usagef("--reassign-queries must name another user")
	}
	r.app.Needs(acl.Alter, acl.Cluster, "")
	err := r.app.WithAdmin(r.inspect)
	if err != nil {
		return err
	}
	if r.isCaller && r.removeACLs {
		return errors.New("a user cannot remove its own ACLs together with its password: use another administrator")
	}
	r.listQueries()
	if *r.dryRun {
		r.report("would remove")
		return nil
	}
	err = r.confirm()
	if err != nil {
		return err
	}
	return r.app.WithAdmin(r.remove)
}

func (r *removal) inspect(ctx context.Context, client *admin.Client) (err error) {
	r.access, err = client.AccessOf(ctx, r.name)
	if err != nil {
		return err
	}
	err = client.DeleteUser(ctx, r.name, true)
	if errors.Is(err, kerr.ResourceNotFound) && r.removeACLs && len(r.access.Removable()) > 0 {
		return nil // an earlier removal has left them
	}
	if err != nil {
		return err
	}
	caller := strings.TrimPrefix(r.app.Connector().Principal(), "User:")
	r.hasPassword = true
	r.isCaller = caller == r.name
	r.isLast, err = client.IsLastAdministrator(ctx, r.name, caller)
	return err
}

// listQueries only warns if the SQL server does not respond, because a revocation must not wait for it.
func (r *removal) listQueries() {
	err := r.app.WithAdmin(func(ctx context.Context, client *admin.Client) (err error) {
		r.queries, err = r.sql.queriesOf(ctx, client, r.name)
		return err
	})
	switch {
	case err != nil:
		fmt.Fprintln(r.app.Err, "warning: cannot list the user's persistent queries:", clikit.Printable(err.Error()))
	case len(r.queries) == 0:
	case r.heir != "":
		printList(r.app, "These persistent queries go to "+r.heir+":", r.queries)
	default:
		printList(r.app, "These persistent queries pause, unless you pass --reassign-queries USER:", r.queries)
	}
}

func (r *removal) confirm() error {
	if r.yes {
		return nil
	}
	ctx, stop := clikit.Interruptible()
	defer stop()
	if r.isLast {
		if !r.app.Interactive() {
			return fmt.Errorf("%s; create another one first, or add --yes", r.lockout())
		}
		fmt.Fprintf(r.app.Err, "%s.\n", r.lockout())
		err := r.app.Confirm(ctx)
		if err != nil {
			return err
		}
	}
	pauses := len(r.queries) > 0 && r.heir == ""
	if pauses && !r.isLast && r.app.Interactive() {
		err := r.app.Confirm(ctx)
		if err != nil {
			return err
		}
	}
	leftover := r.access.Removable()
	if r.removeACLs || r.isCaller || len(leftover) == 0 || !r.app.Interactive() {
		return nil
	}
	printList(r.app, "The name "+r.name+" has this access:", leftover)
	r.removeACLs = r.app.Asks(ctx, "Type yes to remove it too, or press Enter to keep it: ")
	return ctx.Err()
}

func (r *removal) lockout() string {
	return r.name + " is the last administrator with a password, so you could lose access to the cluster"
}

// remove deletes the password before the ACLs, because that ends the user's access.
func (r *removal) remove(ctx context.Context, client *admin.Client) error {
	if r.heir != "" {
		err := r.sql.reassign(ctx, client, r.name, r.heir)
		if err != nil {
			return fmt.Errorf("the user is not removed: %w", err)
		}
	}
	if r.hasPassword {
		err := client.DeleteUser(ctx, r.name, false)
		if err != nil {
			return err
		}
	}
	if r.removeACLs {
		err := client.RemoveAccess(ctx, r.name, r.access)
		if err != nil {
			return fmt.Errorf("the password is removed, but not all ACLs, so repeat the command: %w", err)
		}
	}
	r.report("removed")
	return nil
}

func (r *removal) report(action string) {
	if r.hasPassword {
		r.app.Printlnf("%s the password of user %s", action, r.name)
	}
	if r.isLast && *r.dryRun {
		fmt.Fprintln(r.app.Err, "warning:", r.lockout())
	}
	leftover := r.access.Removable()
	if r.removeACLs {
		for _, line := range leftover {
			r.app.Printlnf("%s: %s", action, clikit.Printable(line))
		}
	} else if len(leftover) > 0 {
		printList(r.app, "The name keeps this access, unless you run the command with --remove-acls:", leftover)
	}
	if r.access.SuperUser {
		fmt.Fprintf(r.app.Err, "warning: super.users still lists User:%s: remove it on all nodes\n", r.name)
	}
}
