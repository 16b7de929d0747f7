package schema

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
	"github.com/moldau/moldau/serde/schema"
)

// schemas holds the state that the schema subcommands share.
type schemas struct {
	app      *clikit.App
	registry string
}

// Command returns the schema command.
func Command(a *clikit.App) *cobra.Command {
	s := &schemas{app: a}
	c := clikit.Parent("schema", "Manage schemas in a Schema Registry",
		s.listCommand(), s.getCommand(), s.registerCommand(), s.checkCommand(), s.diffCommand(), s.deleteCommand(), s.modeCommand(), s.compatCommand())
	RegistryFlag(a, c, &s.registry)
	return c
}

func (s *schemas) client() (*registryclient.Client, error) { return s.app.RegistryClient(s.registry) }

// subjectVersion parses SUBJECT[:VERSION]. The default is the latest version. A subject may itself
// contain colons.
func subjectVersion(text string) (subject string, version int, err error) {
	at := strings.LastIndex(text, ":")
	if at <= 0 || at == len(text)-1 {
		return text, registryclient.Latest, nil
	}
	if text[at+1:] == "latest" {
		return text[:at], registryclient.Latest, nil
	}
	version, err = strconv.Atoi(text[at+1:])
	if err != nil { // the colon belongs to a context name
		return text, registryclient.Latest, nil
	}
	if version <= 0 {
		return "", 0, clikit.Usagef("invalid version in %q: must be a positive number or latest", text)
	}
	return text[:at], version, nil
}

func (s *schemas) listCommand() *cobra.Command {
	var deleted bool
	c := &cobra.Command{Use: "list [PREFIX]", Short: "List subjects with their latest versions", Args: cobra.MaximumNArgs(1)}
	c.Flags().BoolVar(&deleted, "deleted", false, "include soft-deleted versions")
	c.RunE = func(_ *cobra.Command, args []string) error {
		r, err := s.client()
		if err != nil {
			return err
		}
		prefix := ":*:" // all contexts
		if len(args) == 1 {
			prefix = args[0]
		}
		all, err := r.LatestVersions(c.Context(), prefix, deleted)
		if err != nil {
			return err
		}
		if s.app.JSON() {
			return s.app.PrintJSON(all)
		}
		var rows [][]string
		for _, one := range all {
			rows = append(rows, []string{one.Subject, strconv.Itoa(one.Version), strconv.Itoa(one.ID), cmp.Or(one.Type, string(schema.Avro))})
		}
		return s.app.Table([]string{"SUBJECT", "VERSION", "ID", "TYPE"}, rows)
	}
	return c
}

func (s *schemas) getCommand() *cobra.Command {
	id := 0
	c := &cobra.Command{Use: "get [SUBJECT[:VERSION]]", Short: "Print a schema, by default the latest version of a subject", Args: cobra.MaximumNArgs(1)}
	c.Flags().IntVar(&id, "id", 0, "print the schema with this ID")
	c.RunE = func(_ *cobra.Command, args []string) error {
		if (id != 0) == (len(args) == 1) {
			return clikit.Usagef("exactly one of SUBJECT[:VERSION] and --id is required")
		}
		r, err := s.client()
		if err != nil {
			return err
		}
		var one registryclient.Schema
		if id != 0 {
			one, err = r.ByID(c.Context(), id)
		} else {
			var subject string
			var version int
			if subject, version, err = subjectVersion(args[0]); err == nil {
				one, err = r.Version(c.Context(), subject, version, false)
			}
		}
		if err != nil {
			return err
		}
		if s.app.JSON() {
			return s.app.PrintJSON(one)
		}
		s.app.Printlnf("%s", readable(one.Schema))
		return nil
	}
	return c
}

// readable formats a schema for display. It indents JSON.
func readable(text string) string {
	var out bytes.Buffer
	if json.Indent(&out, []byte(text), "", "  ") != nil {
		return strings.TrimRight(text, "\n")
	}
	return out.String()
}

func (s *schemas) registerCommand() *cobra.Command {
	var file schemaFile
	var normalize, dryRun bool
	c := &cobra.Command{Use: "register SUBJECT FILE", Short: "Register a file as a new version of a subject (use - for standard input)", Args: cobra.ExactArgs(2)}
	file.flags(c)
	c.Flags().BoolVar(&normalize, "normalize", false, "normalize the schema, so that equivalent schemas get the same ID")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "check whether the schema can be registered, without registering it")
	c.RunE = func(_ *cobra.Command, args []string) error {
		text, err := file.read(s.app, args[1])
		if err != nil {
			return err
		}
		r, err := s.client()
		if err != nil {
			return err
		}
		if dryRun {
			return s.dryRun(c.Context(), r, args[0], normalize, text)
		}
		done, err := r.Register(c.Context(), args[0], *text, normalize)
		if err == nil && done.Version == 0 { // older registries return only the ID
			done, err = r.LookUp(c.Context(), args[0], *text, normalize)
		}
		if err != nil {
			return err
		}
		done.Subject, done.Schema = args[0], ""
		if s.app.JSON() {
			return s.app.PrintJSON(done)
		}
		s.app.Printlnf("registered under %s as version %d, id %d", args[0], done.Version, done.ID)
		return nil
	}
	return c
}

func (s *schemas) checkCommand() *cobra.Command {
	var file schemaFile
	c := &cobra.Command{Use: "check SUBJECT[:VERSION] FILE", Short: "Check whether a schema file is compatible with a subject", Args: cobra.ExactArgs(2)}
	file.flags(c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		subject, version, err := subjectVersion(args[0])
		if err != nil {
			return err
		}
		text, err := file.read(s.app, args[1])
		if err != nil {
			return err
		}
		r, err := s.client()
		if err != nil {
			return err
		}
		return s.check(c.Context(), r, subject, version, text)
	}
	return c
}

// dryRun predicts the result of a registration. A schema that the subject already has is always
// accepted. A new schema requires the mode READWRITE.
func (s *schemas) dryRun(ctx context.Context, r *registryclient.Client, subject string, normalize bool, text *registryclient.Schema) error {
	found, err := r.LookUp(ctx, subject, *text, normalize)
	if err == nil && found.Subject == subject {
		return s.printCompatibility(subject, registryclient.Compatibility{Compatible: true, Messages: []string{}})
	}
	if mode := modeOf(ctx, r, subject); mode != "" && mode != "READWRITE" {
		return s.printCompatibility(subject, registryclient.Compatibility{Messages: []string{subject + " is in mode " + mode}})
	}
	return s.check(ctx, r, subject, registryclient.Latest, text)
}

// modeOf returns the effective mode of a subject, or "" if the registry does not return one.
func modeOf(ctx context.Context, r *registryclient.Client, subject string) string {
	settings, _ := r.Settings(ctx, registryclient.Mode, subject, true)
	return settings.Text("mode")
}

// check runs a compatibility check and prints the result.
func (s *schemas) check(ctx context.Context, r *registryclient.Client, subject string, version int, text *registryclient.Schema) error {
	result, err := r.Check(ctx, subject, version, *text)
	if err != nil {
		return err
	}
	return s.printCompatibility(subject, result)
}

// printCompatibility prints the result of a check. It returns an error if the schema is
// incompatible.
func (s *schemas) printCompatibility(subject string, result registryclient.Compatibility) error {
	if s.app.JSON() {
		if err := s.app.PrintJSON(result); err != nil || result.Compatible {
			return err
		}
	} else if result.Compatible {
		s.app.Printlnf("the schema can be registered under %s", subject)
		return nil
	} else {
		for _, m := range result.Messages {
			s.app.Printlnf("%s", m)
		}
	}
	return fmt.Errorf("the schema cannot be registered under %s", subject)
}
