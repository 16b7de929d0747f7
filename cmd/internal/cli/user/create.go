package user

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/cmd/internal/cli/clientfile"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/aclpreset"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/security/pemfile"
	"github.com/moldau/moldau/internal/security/rulecheck"
)

// creation holds the flags of the create command.
type creation struct {
	aclpreset.Application
	client, output string
	dryRun         *bool
	keepACLs       *bool
	expose         *clikit.Exposure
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
	f.StringVar(&o.client, "client", "java", "format of the client file: java or librdkafka")
	f.StringVar(&o.output, "output", "", "write the client file to this new `file`, with mode 0600")
	o.dryRun = clikit.DryRunFlag(c)
	o.keepACLs = keepACLsFlag(c)
	o.expose = clikit.ExposeFlag(c)
	return c
}

func (o *creation) check(name string) error {
	switch {
	case !regexp.MustCompile(`^\w[\w.@-]*$`).MatchString(name):
		return clikit.Usagef("invalid name %q: use letters, digits and the characters \"-_.@\"", name)
	case slices.Contains(o.Groups, "") || slices.Contains(o.TransactionalIDs, ""):
		return clikit.Usagef("--group or --transactional-id has no value: provide a value or omit the flag")
	case o.client != "java" && o.client != "librdkafka":
		return clikit.Usagef("invalid value %q for --client: must be java or librdkafka", o.client)
	case len(o.Produce)+len(o.Consume) == 0:
		return clikit.Usagef("a topic is required: use --produce or --consume, or create a user without ACLs with 'moldau user set'")
	}
	for _, topic := range slices.Concat(o.Produce, o.Consume) {
		if !aclpreset.ValidTopic(topic) {
			return clikit.Usagef("invalid topic name %q: use letters, digits and the characters \"-_.\", and --prefixed instead of a pattern", topic)
		}
	}
	if err := cmp.Or(rulecheck.UserName(name), rulecheck.ACLs(o.rules(name))); err != nil {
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
	if o.output == "-" {
		o.output = ""
	}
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
		if *o.dryRun {
			a.Printlnf("would create user %s", name)
			for _, r := range rules {
				a.Printlnf("would add: %s", r)
			}
			return nil
		}
		file, err := describeConnection(ctx, a, client)
		if err != nil {
			return err
		}
		file.User, file.Password = name, rand.Text()
		text := file.Java()
		if o.client == "librdkafka" {
			text = file.Librdkafka()
		}
		// The file comes first, so that no user exists whose password was lost.
		if err := o.save(text); err != nil {
			return err
		}
		if err := createUser(ctx, client, file, rules); err != nil {
			return errors.Join(err, o.discard())
		}
		return o.print(a, name, len(rules), text)
	})
}

// created is the output with --format json. It has either the name or the content of the client file.
type created struct {
	User       string `json:"user"`
	File       string `json:"file,omitempty"`
	Properties string `json:"properties,omitempty"`
}

func (o *creation) print(a *clikit.App, name string, acls int, text []byte) error {
	if o.output == "" {
		return a.Print(created{User: name, Properties: string(text)}, nil, func() error {
			_, err := a.Out.Write(text)
			return err
		})
	}
	return a.Print(created{User: name, File: o.output}, nil, func() error {
		a.Printlnf("created user %s with %d ACLs, and wrote its client file %s", name, acls, o.output)
		return nil
	})
}

// createUser sets the password last, so that the command can be repeated after a failure.
func createUser(ctx context.Context, client *admin.Client, file clientfile.Client, rules []acl.Rule) error {
	if err := client.CreateACLs(ctx, rules); err != nil {
		return err
	}
	return client.SetPassword(ctx, file.User, file.Password)
}

func (o *creation) save(text []byte) error {
	if o.output == "" {
		return nil
	}
	f, err := os.OpenFile(o.output, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("write the client file: %w", err)
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, o.discard())
	}
	return nil
}

func (o *creation) discard() error {
	if o.output == "" {
		return nil
	}
	return os.Remove(o.output)
}

// describeConnection returns the command's own connection, without its credentials.
func describeConnection(ctx context.Context, a *clikit.App, client *admin.Client) (c clientfile.Client, err error) {
	own, err := a.ClientProperties()
	if err != nil {
		return c, err
	}
	c = clientfile.Client{Brokers: a.Brokers, Mechanism: "SCRAM-SHA-512", TLS: strings.HasSuffix(strings.ToUpper(own["security.protocol"]), "SSL")}
	if strings.EqualFold(own["sasl.mechanism"], "SCRAM-SHA-256") {
		c.Mechanism = "SCRAM-SHA-256"
	}
	var registries []string
	for address := range strings.SplitSeq(cmp.Or(own["schema.registry.url"], clikit.RegistryFlag().FindWith(ctx, a, client, "")), ",") {
		if u, err := url.Parse(strings.TrimSpace(address)); err == nil && u.Host != "" {
			u.User = nil // the administrator's
			registries = append(registries, u.String())
		}
	}
	c.Registries = strings.Join(registries, ",")
	if !c.TLS || own["ssl.truststore.location"] == "" {
		return c, nil
	}
	if c.Truststore, err = filepath.Abs(own["ssl.truststore.location"]); err != nil {
		return c, err
	}
	content, err := pemfile.Read(os.ReadFile, c.Truststore)
	c.TruststoreType = cmp.Or(own["ssl.truststore.type"], "JKS")
	if bytes.Contains(content, []byte("-----BEGIN ")) {
		c.TruststoreType = "PEM"
	}
	return c, err
}
