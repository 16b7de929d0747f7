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
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/clientfile"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/security/pemfile"
	"github.com/moldau/moldau/internal/security/rulecheck"
)

// newUser holds the flags of the commands that create a user with a random password and a client file.
type newUser struct {
	client, output string
	dryRun         *bool
	keepACLs       *bool
	expose         *clikit.Exposure
	sql            *sqlServer
}

func (o *newUser) addFlags(a *clikit.App, c *cobra.Command) {
	c.Flags().StringVar(&o.client, "client", "java", "format of the client file: java or librdkafka")
	c.Flags().StringVar(&o.output, "output", "", "write the client file to this new `file`, with mode 0600")
	o.dryRun = clikit.DryRunFlag(c)
	o.keepACLs = keepACLsFlag(c)
	o.expose = clikit.ExposeFlag(c)
	o.sql = sqlFlag(a, c)
}

func (o *newUser) checkInput(name string) error {
	if o.output == "-" {
		o.output = ""
	}
	err := rulecheck.UserName(name)
	switch {
	case !regexp.MustCompile(`^\w[\w.@-]*$`).MatchString(name):
		return clikit.Usagef("invalid name %q: use letters, digits and the characters \"-_.@\"", name)
	case o.client != "java" && o.client != "librdkafka":
		return clikit.Usagef("invalid value %q for --client: must be java or librdkafka", o.client)
	case err != nil:
		return clikit.Usagef("%v", err)
	}
	return nil
}

// create creates the user, and returns its client file. The file comes first, so that no user exists whose
// password was lost. The password comes last, so that the command can be repeated after a failure.
func (o *newUser) create(
	ctx context.Context, a *clikit.App, client *admin.Client, name string, grant func() error,
) ([]byte, error) {
	file, err := describeConnection(ctx, a, client)
	if err != nil {
		return nil, err
	}
	file.User = name
	file.Password = rand.Text()
	text := file.Java()
	if o.client == "librdkafka" {
		text = file.Librdkafka()
	}
	err = o.save(text)
	if err != nil {
		return nil, err
	}
	err = grant()
	if err == nil {
		err = client.SetPassword(ctx, file.User, file.Password)
	}
	if err != nil {
		return nil, errors.Join(err, o.discard())
	}
	return text, nil
}

// created is the output with --format json. It has either the name or the content of the client file.
type created struct {
	User       string `json:"user"`
	File       string `json:"file,omitempty"`
	Properties string `json:"properties,omitempty"`
}

func (o *newUser) print(a *clikit.App, name, rights string, text []byte) error {
	if o.output == "" {
		return a.Print(created{User: name, Properties: string(text)}, nil, func() error {
			_, err := a.Out.Write(text)
			return err
		})
	}
	return a.Print(created{User: name, File: o.output}, nil, func() error {
		a.Printlnf("created user %s with %s, and wrote its client file %s", name, rights, o.output)
		return nil
	})
}

func (o *newUser) save(text []byte) error {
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

func (o *newUser) discard() error {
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
	if !c.TLS {
		return c, nil
	}
	if own["ssl.truststore.location"] == "" {
		c.Certificates = own["ssl.truststore.certificates"]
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
