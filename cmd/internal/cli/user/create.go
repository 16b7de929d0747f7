package user

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/aclpreset"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/security/rulecheck"
)

// creation holds the flags of the create command.
type creation struct {
	aclpreset.Application
	newUser
}

func createCommand(a *clikit.App) *cobra.Command {
	var o creation
	c := &cobra.Command{
		Use: "create NAME", Short: "Create an application's user with its ACLs, and print its client file", Args: cobra.ExactArgs(1),
		Long: `Create a user with a random password, allow it to produce or consume, and print its client file.

A producer may create and write its topics, and register their schemas. It may not delete
schemas, or change their rules or compatibility. A consumer may read its topics
and their schemas, and use its groups. The password appears only in the client file.
To grant more later, use 'moldau acl add' with --producer or --consumer.`,
		Example: `  moldau user create shop --produce orders --output shop.properties
  moldau user create billing --consume orders --produce invoices --client librdkafka
  moldau user create payments --consume payments. --produce payments. --group payments. --transactional-id payments. --prefixed`,
		RunE: func(_ *cobra.Command, args []string) error { return o.run(a, args[0]) },
	}
	f := c.Flags()
	f.StringArrayVar(&o.Produce, "produce", nil, "`list` of the topics that the user may write")
	f.StringArrayVar(&o.Consume, "consume", nil, "`list` of the topics that the user may read")
	f.StringArrayVar(&o.Groups, "group", nil, "group that the user may join; with --consume, the default is NAME (repeatable)")
	f.StringArrayVar(&o.TransactionalIDs, "transactional-id", nil, "transactional ID that the user may use (repeatable)")
	f.BoolVar(&o.Prefixed, "prefixed", false, "treat the names of topics, groups and transactional IDs as prefixes")
	o.addFlags(a, c)
	return c
}

func (o *creation) check(name string) error {
	err := o.checkInput(name)
	switch {
	case err != nil:
		return err
	case slices.Contains(o.Groups, "") || slices.Contains(o.TransactionalIDs, ""):
		return clikit.Usagef("--group or --transactional-id has no value: provide a value or omit the flag")
	case len(o.Produce)+len(o.Consume) == 0:
		return clikit.Usagef("a topic is required: use --produce or --consume, or create a user without ACLs with 'moldau user set'")
	}
	for _, topic := range slices.Concat(o.Produce, o.Consume) {
		if !aclpreset.ValidTopic(topic) {
			return clikit.Usagef("invalid topic name %q: use letters, digits and the characters \"-_.\", and --prefixed instead of a pattern", topic)
		}
	}
	if err := rulecheck.ACLs(o.rules(name)); err != nil {
		return clikit.Usagef("%v", err)
	}
	return nil
}

func (o *creation) rules(name string) []acl.Rule {
	o.Principal, o.Host = acl.User(name).String(), acl.Everything
	return o.RulesWithGroup(name)
}

func (o *creation) run(a *clikit.App, name string) error {
	o.Produce, o.Consume = clikit.SplitNames(o.Produce), clikit.SplitNames(o.Consume)
	if err := o.check(name); err != nil {
		return err
	}
	rules := o.rules(name)
	return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
		exists, err := client.UserExists(ctx, name)
		switch {
		case err != nil:
			return err
		case exists:
			return fmt.Errorf("user %s already exists: grant it more with 'moldau acl add', or change its password with 'moldau user set'", name)
		}
		if err := o.expose.Check(ctx, client, rules); err != nil {
			return err
		}
		inherited, err := client.AccessOf(ctx, name)
		if err != nil {
			return err
		}
		isRequested := func(r acl.Rule) bool { return slices.Contains(rules, r) }
		inherited.Grants = slices.DeleteFunc(inherited.Grants, isRequested)
		if err := checkInherited(a, name, inherited.Lines(), *o.keepACLs); err != nil {
			return err
		}
		if err := o.sql.checkUnowned(ctx, client, name, *o.keepACLs); err != nil {
			return err
		}
		if *o.dryRun {
			a.Printlnf("would create user %s", name)
			for _, r := range rules {
				a.Printlnf("would add: %s", r)
			}
			return nil
		}
		text, err := o.create(ctx, a, client, name, func() error { return client.CreateACLs(ctx, rules) })
		if err != nil {
			return err
		}
		return o.print(a, name, fmt.Sprintf("%d ACLs", len(rules)), text)
	})
}
