package schema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/clikit"
	"github.com/moldau/moldau/serde/schema"
)

// latestVersion selects the latest version of a subject.
const latestVersion = -1

// registeredSchema is a version of a subject, as the REST API represents it.
type registeredSchema struct {
	Subject    string             `json:"subject,omitempty"`
	Version    int                `json:"version,omitempty"`
	ID         int                `json:"id,omitempty"`
	GUID       string             `json:"guid,omitempty"`
	Type       schema.Type        `json:"schemaType,omitempty"`
	References []schema.Reference `json:"references,omitempty"`
	Metadata   *schema.Metadata   `json:"metadata,omitempty"`
	Rules      *schema.RuleSet    `json:"ruleSet,omitempty"`
	Schema     string             `json:"schema,omitempty"`
}

// kind returns the schema type. Older registries omit the type for Avro.
func (r *registeredSchema) kind() string {
	if r.Type == "" {
		return string(schema.Avro)
	}
	return string(r.Type)
}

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

func (s *schemas) client() (*registryClient, error) { return newRegistryClient(s.app, s.registry) }

// subjectVersion parses SUBJECT[:VERSION]. The default is the latest version. A subject may itself
// contain colons.
func subjectVersion(text string) (subject string, version int, err error) {
	at := strings.LastIndex(text, ":")
	if at <= 0 || at == len(text)-1 {
		return text, latestVersion, nil
	}
	if text[at+1:] == "latest" {
		return text[:at], latestVersion, nil
	}
	version, err = strconv.Atoi(text[at+1:])
	if err != nil { // the colon belongs to a context name
		return text, latestVersion, nil
	}
	if version <= 0 {
		return "", 0, clikit.Usagef("invalid version in %q: must be a positive number or latest", text)
	}
	return text[:at], version, nil
}

func versionPath(version int) string {
	if version == latestVersion {
		return "latest"
	}
	return strconv.Itoa(version)
}

// version returns a version of a subject.
func (r *registryClient) version(subject string, version int) (*registeredSchema, error) {
	out := &registeredSchema{}
	return out, r.call(http.MethodGet, []string{"subjects", subject, "versions", versionPath(version)}, nil, nil, out)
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
		query := url.Values{"latestOnly": {"true"}, "deleted": {strconv.FormatBool(deleted)}, "subjectPrefix": {":*:"}}
		if len(args) == 1 {
			query.Set("subjectPrefix", args[0])
		}
		all := []registeredSchema{}
		for { // the registry limits the size of a page
			var some []registeredSchema
			query.Set("offset", strconv.Itoa(len(all)))
			if err := r.call(http.MethodGet, []string{"schemas"}, query, nil, &some); err != nil {
				return err
			}
			// A registry that ignores the offset repeats its first page.
			if len(some) == 0 || len(all) > 0 && some[0].Subject == all[0].Subject && some[0].Version == all[0].Version {
				break
			}
			all = append(all, some...)
		}
		if s.app.JSON() {
			return s.app.PrintJSON(all)
		}
		var rows [][]string
		for _, one := range all {
			rows = append(rows, []string{one.Subject, strconv.Itoa(one.Version), strconv.Itoa(one.ID), one.kind()})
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
		one := &registeredSchema{}
		if id != 0 {
			err = r.call(http.MethodGet, []string{"schemas", "ids", strconv.Itoa(id)}, nil, nil, one)
		} else {
			var subject string
			var version int
			if subject, version, err = subjectVersion(args[0]); err == nil {
				one, err = r.version(subject, version)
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
		query := url.Values{"normalize": {strconv.FormatBool(normalize)}}
		if dryRun {
			return s.dryRun(r, args[0], query, text)
		}
		var done registeredSchema
		if err := r.call(http.MethodPost, []string{"subjects", args[0], "versions"}, query, text, &done); err != nil {
			return err
		}
		if done.Version == 0 { // older registries return only the ID
			if err := r.call(http.MethodPost, []string{"subjects", args[0]}, query, text, &done); err != nil {
				return err
			}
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
		return s.check(r, subject, version, text)
	}
	return c
}

// compatibility is the result of a compatibility check.
type compatibility struct {
	Compatible bool     `json:"is_compatible"`
	Messages   []string `json:"messages"`
}

// dryRun predicts the result of a registration. A schema that the subject already has is always
// accepted. A new schema requires the mode READWRITE.
func (s *schemas) dryRun(r *registryClient, subject string, query url.Values, text *schemaText) error {
	var found registeredSchema
	if r.call(http.MethodPost, []string{"subjects", subject}, query, text, &found) == nil && found.Subject == subject {
		return s.printCompatibility(subject, compatibility{true, []string{}})
	}
	if mode := r.modeOf(subject); mode != "" && mode != "READWRITE" {
		return s.printCompatibility(subject, compatibility{false, []string{subject + " is in mode " + mode}})
	}
	return s.check(r, subject, latestVersion, text)
}

// modeOf returns the effective mode of a subject, or "" if the registry does not return one.
func (r *registryClient) modeOf(subject string) string {
	var in struct{ Mode string }
	if r.call(http.MethodGet, []string{"mode", subject}, url.Values{"defaultToGlobal": {"true"}}, nil, &in) != nil {
		return ""
	}
	return in.Mode
}

// check runs a compatibility check and prints the result.
func (s *schemas) check(r *registryClient, subject string, version int, text *schemaText) error {
	path := []string{"compatibility", "subjects", subject, "versions"}
	if version != latestVersion {
		path = append(path, strconv.Itoa(version))
	}
	var result compatibility
	if err := r.call(http.MethodPost, path, url.Values{"verbose": {"true"}}, text, &result); err != nil {
		return err
	}
	return s.printCompatibility(subject, result)
}

// printCompatibility prints the result of a check. It returns an error if the schema is
// incompatible.
func (s *schemas) printCompatibility(subject string, result compatibility) error {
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
