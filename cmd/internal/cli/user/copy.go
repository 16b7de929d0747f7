package user

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// copying is a run of the copy command.
type copying struct {
	newUser
	from, to string
}

func copyCommand(a *clikit.App) *cobra.Command {
	var o copying
	c := &cobra.Command{
		Use: "copy OLD NEW", Args: cobra.ExactArgs(2),
		Short: "Create a second user with the same rights, to rotate a password",
		Long: `Create the user NEW with a random password and with the ACLs, quotas and tenant of OLD,
and print its client file. NEW also becomes the owner of the persistent queries of OLD.

A user has only one password. To rotate it without downtime, copy the user, give the new
client file to the applications, and then run 'moldau user remove OLD --remove-acls'.
Consumer groups keep their offsets, because they do not belong to a user.`,
		Example: "  moldau user copy shop shop-2 --output shop-2.properties",
		RunE: func(_ *cobra.Command, args []string) error {
			o.from = args[0]
			o.to = args[1]
			err := o.checkInput(o.to)
			if err != nil {
				return err
			}
			return a.WithAdmin(func(ctx context.Context, client *admin.Client) error { return o.run(ctx, a, client) })
		},
	}
	o.addFlags(a, c)
	return c
}

func (o *copying) run(ctx context.Context, a *clikit.App, client *admin.Client) error {
	rights, err := o.inspect(ctx, a, client)
	if err != nil {
		return err
	}
	if *o.dryRun {
		a.Printlnf("would create user %s", o.to)
		for _, line := range rights.Lines() {
			a.Printlnf("would add: %s", clikit.Printable(line))
		}
		return nil
	}
	text, err := o.create(ctx, a, client, o.to, func() error { return client.AddRights(ctx, rights) })
	if err != nil {
		return err
	}
	err = o.print(a, o.to, "the rights of "+o.from, text)
	if err != nil {
		return err
	}
	o.moveQueries(ctx, a, client)
	return nil
}

// moveQueries only warns of a failure, because the user exists, and its removal lists the queries again.
func (o *copying) moveQueries(ctx context.Context, a *clikit.App, client *admin.Client) {
	queries, err := o.sql.queriesOf(ctx, client, o.from)
	if err == nil && len(queries) > 0 {
		err = o.sql.reassign(ctx, client, o.from, o.to)
	}
	switch {
	case err != nil:
		const text = "warning: the queries keep their owner, so pass --reassign-queries %s to the removal: %s\n"
		fmt.Fprintf(a.Err, text, o.to, clikit.Printable(err.Error()))
	case len(queries) > 0:
		printList(a, o.to+" now owns these persistent queries:", queries)
	}
}

// inspect returns the rights of the new user, or the reason why it cannot be created.
func (o *copying) inspect(ctx context.Context, a *clikit.App, client *admin.Client) (none admin.UserRights, _ error) {
	exists, err := client.UserExists(ctx, o.from)
	if err != nil {
		return none, err
	}
	if !exists {
		return none, fmt.Errorf("user %s does not exist: 'moldau user list' shows the users", clikit.Printable(o.from))
	}
	exists, err = client.UserExists(ctx, o.to)
	if err != nil {
		return none, err
	}
	if exists {
		return none, fmt.Errorf("user %s already exists: choose another name", o.to)
	}
	original, err := client.RightsOf(ctx, o.from)
	if err != nil {
		return none, err
	}
	inherited, err := client.RightsOf(ctx, o.to)
	if err != nil {
		return none, err
	}
	if original.SuperUser && !inherited.SuperUser {
		return none, fmt.Errorf("%s is a super user: first add User:%s to super.users on all nodes", o.from, o.to)
	}
	rights := original.For(o.to)
	err = o.expose.Check(ctx, client, rights.Grants)
	if err != nil {
		return none, err
	}
	err = o.sql.checkUnowned(ctx, client, o.to, *o.keepACLs)
	if err != nil {
		return none, err
	}
	return rights, checkInherited(a, o.to, inherited.Beyond(original), *o.keepACLs)
}
